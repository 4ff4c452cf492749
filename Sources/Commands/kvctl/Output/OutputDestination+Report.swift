extension OutputDestination {
  /// Prints status messages about the result. They go to standard error if the data itself is
  /// written to standard output.
  func report(_ lines: [String]) throws(OutputError) {
    let text = lines.map { $0 + "\n" }.joined()
    guard
      let free = [Terminal.Stream.output, .error].first(where: { !isShared(with: $0.rawValue) })
    else {
      return
    }
    if let code = Terminal.write(text, to: free) { throw OutputError(code: code) }
  }
}
