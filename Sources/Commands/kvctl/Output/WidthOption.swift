internal import ArgumentParser
internal import LineOutput

/// The `--wide` flag, for tables with more columns than fit in 80 characters.
struct WidthOption: ParsableArguments {
  @Flag(help: "Also show the columns that are hidden by default on a terminal.")
  private var wide = false

  /// Scripts may read columns by position, so a pipe always gets all of them.
  var isWide: Bool { wide || !Terminal.Stream.output.isTerminal }
}
