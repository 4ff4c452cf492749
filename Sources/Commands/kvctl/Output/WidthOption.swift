internal import ArgumentParser
internal import ProcessSupport

/// The `--wide` flag, for tables with more columns than fit in 80 characters.
struct WidthOption: ParsableArguments {
  @Flag(help: "Also show the columns that are hidden by default on a terminal.")
  private var wide = false

  /// Whether to show all columns. Always true when output is not a terminal, because scripts may
  /// read columns by position.
  var isWide: Bool { wide || !Terminal.Stream.output.isTerminal }
}
