/// A benchmark of one component in isolation.
protocol Part {
  /// The name that selects this benchmark on the command line.
  static var name: String { get }
  /// Runs the benchmark and prints its results.
  static func run() throws
}
