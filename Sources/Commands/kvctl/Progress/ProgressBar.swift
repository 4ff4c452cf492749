/// A single-line progress bar on standard error, shown only if standard error is a terminal.
struct ProgressBar {
  private let isShown = Terminal.Stream.error.isTerminal
  private let start = ContinuousClock.now
  private var drawn: ContinuousClock.Instant?
  private let interval: Duration = .milliseconds(100)

  /// Redraws at most once per `interval`, so frequent calls are cheap.
  ///
  /// - Parameter share: the completed fraction from 0 to 1, or nil if unknown.
  mutating func update(share: Double?, _ text: @autoclosure () -> String) {
    guard isShown else { return }
    let now = ContinuousClock.now
    if let drawn, now - drawn < interval { return }
    drawn = now
    let width = Terminal.columns(of: .error) ?? 80
    let line = Self.line(share: share, text: text(), elapsed: now - start, width: width)
    Terminal.replaceLine(with: line, on: .error)
  }

  /// Erases the progress line so that the next output replaces it.
  mutating func clear() {
    if drawn != nil { Terminal.replaceLine(with: "", on: .error) }
    drawn = nil
  }

  static func line(share: Double?, text: String, elapsed: Duration, width: Int) -> String {
    guard let share else { return String(text.prefix(max(0, width - 1))) }
    let done = min(max(share, 0), 1)
    let cells = 24
    let filled = Int(done * Double(cells))
    let bar = String(repeating: "█", count: filled) + String(repeating: "░", count: cells - filled)
    let seconds = elapsed / .seconds(1)
    let remaining =
      done > 0.01 && seconds > 1 ? "  \(NumberFormat.seconds(seconds / done - seconds)) left" : ""
    let line = "\(bar) \(Int(done * 100)) %  \(text)\(remaining)"
    return String(line.prefix(max(0, width - 1)))
  }
}
