internal import ArgumentParser
internal import LineOutput

/// For tables that have more columns than fit 80 characters.
struct WidthOption: ParsableArguments {
  @Flag(help: "Also show the columns that are hidden by default on a terminal.")
  private var wide = false

  /// Scripts may read columns by position, so a pipe always gets all of them.
  var isWide: Bool { wide || !Terminal.Stream.output.isTerminal }
}
