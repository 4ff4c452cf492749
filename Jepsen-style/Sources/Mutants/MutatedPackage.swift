import Foundation

/// A copy of the package with mutants compiled in but disabled. The `MUTANT` environment variable
/// enables one, by number, at process start.
package struct MutatedPackage: Sendable {
  static let switchModule = "MutantSwitch"
  /// The name of the executable that runs simulation seeds.
  static let worker = "SimulationWorker"
  package static let variable = "MUTANT"
  /// The elapsed time that ends a mutant that is deadlocked, and so uses no processor time.
  static let deadlockSeconds = 1800

  private let catalog: MutantCatalog
  private let directory: String

  /// - Parameter directory: Where to put the copy. Files from an earlier copy are reused.
  package init(_ catalog: MutantCatalog, in directory: String) {
    self.catalog = catalog
    self.directory = directory
  }

  /// Builds the simulator with the mutants compiled in.
  /// - Returns: The path of the executable.
  package func buildSimulator() throws(MutantError) -> String {
    try copy(["Sources", "Jepsen-style/Sources"], tested: false)
    // The shipped build has no exclusivity checks either. The worker has one thread, so its
    // reference counts need not be atomic.
    try build([
      "QUOIN_TARGETS=\(Self.worker)", "swift", "build", "-c", "release", "-debug-info-format",
      "none", "-Xswiftc", "-enforce-exclusivity=unchecked", "-Xswiftc", "-assume-single-threaded",
      "--product", Self.worker, "--package-path", directory,
    ])
    return "\(directory)/.build/release/\(Self.worker)"
  }

  /// Builds the tests that are expected to detect mutants, and checks that they pass with no mutant
  /// enabled.
  /// - Returns: The path of the test bundle.
  package func buildTests() throws(MutantError) -> String {
    try copy(
      ["Sources", "Tests", "Jepsen-style/Sources", "Jepsen-style/Tests", "scripts"], tested: true)
    let tests = Set(catalog.mutants.compactMap(\.test)).sorted()
    let targets = Set(tests.map { $0.prefix { $0 != "." } }).sorted().joined(separator: " ")
    // A test bundle cannot have the static runtime that scripts/faultlab selects for the simulator.
    try build([
      "--unset=QUOIN_BUILD",
      "QUOIN_SLOW_TESTS=1", "bash", "\(directory)/scripts/test", "--only", targets,
      tests.map(MutantTestRunner.filter).joined(separator: "|"),
    ])
    return "\(directory)/.build/unoptimized/quoinPackageTests.xctest"
  }

  private func copy(_ directories: [String], tested: Bool) throws(MutantError) {
    var files: [String: Data] = [:]
    for path in directories.flatMap({ Self.files(in: $0, below: catalog.root) }) {
      guard let data = FileManager.default.contents(atPath: "\(catalog.root)/\(path)") else {
        throw .unreadable(path: "\(catalog.root)/\(path)")
      }
      files[path] = data
    }
    let instrumented = try catalog.instrumentedSources(tested: tested)
    for (path, text) in instrumented { files[path] = Data(text.utf8) }
    let modules = Set(instrumented.map { String($0.path.split(separator: "/")[2]) }).sorted()
    let manifest = try MutantCatalog.text(of: "\(catalog.root)/Package.swift")
    files["Package.swift"] = Data((manifest + Self.manifestSuffix(modules, tested: tested)).utf8)
    files["\(Self.switchModule)/\(Self.switchModule).swift"] = Data(Self.switchSource.utf8)
    for path in directories.flatMap({ Self.files(in: $0, below: directory) })
    where files[path] == nil {
      guard unlink("\(directory)/\(path)") == 0 else {
        throw .unwritable(path: "\(directory)/\(path)")
      }
    }
    for (path, data) in files { try Self.write(data, to: "\(directory)/\(path)") }
  }

  /// Lists regular files recursively, skipping hidden ones such as build output.
  private static func files(in directory: String, below root: String) -> [String] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(directory)")) ?? []
    return names.filter { !$0.hasPrefix(".") }.flatMap { name in
      let path = "\(directory)/\(name)"
      let type = (try? FileManager.default.attributesOfItem(atPath: "\(root)/\(path)"))?[.type]
      return type as? FileAttributeType == .typeRegular ? [path] : files(in: path, below: root)
    }
  }

  // Unchanged files are not rewritten, which keeps builds incremental.
  private static func write(_ data: Data, to path: String) throws(MutantError) {
    if FileManager.default.contents(atPath: path) == data { return }
    let parent = (path as NSString).deletingLastPathComponent
    do {
      try FileManager.default.createDirectory(
        atPath: parent, withIntermediateDirectories: true)
      try data.write(to: URL(fileURLWithPath: path), options: .atomic)
    } catch {
      throw .unwritable(path: path)
    }
  }

  private func build(_ arguments: [String]) throws(MutantError) {
    let log = "\(directory)/build.log"
    guard try Self.run(arguments, log: log) != 0 else { return }
    let lines = (try? MutantCatalog.text(of: log))?.split(separator: "\n") ?? []
    let errors = lines.filter { $0.contains("error:") || $0.contains("recorded an issue") }
    throw .build(
      log: (errors.isEmpty ? lines.suffix(20)[...] : errors[...]).joined(separator: "\n"))
  }

  /// Runs `env` with the arguments, waits for it, and returns its exit status or signal.
  static func run(_ arguments: [String], log: String) throws(MutantError) -> Int32 {
    try write(Data(), to: log)
    guard let output = FileHandle(forWritingAtPath: log) else { throw .unwritable(path: log) }
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = arguments
    (process.standardOutput, process.standardError) = (output, output)
    do { try process.run() } catch { throw .build(log: "env cannot be run: \(error)") }
    process.waitUntilExit()
    return process.terminationStatus
  }

  private static let switchSource = """
    import Glibc

    /// The number of the mutant that this process is; 0: none.
    package let activeMutant: Int = getenv("\(variable)").flatMap { Int(String(cString: $0)) } ?? 0

    """

  /// Returns code that is appended to the copied Package.swift to add the module that selects the
  /// active mutant. For the simulator build, the code also drops external dependencies. They are
  /// unused there, because QUOIN_TARGETS keeps only the targets that `SimulationWorker` needs.
  private static func manifestSuffix(_ modules: [String], tested: Bool) -> String {
    """

    for target in package.targets where \(modules).contains(target.name) {
      // A mutant may leave a variable unused; that is no reason not to build it.
      target.swiftSettings = language
      target.dependencies.append("\(switchModule)")
    }
    package.targets.append(.target(name: "\(switchModule)", path: "\(switchModule)"))
    if \(!tested) {
      package.dependencies = []
      package.products = [.executable(name: "\(worker)", targets: ["\(worker)"])]
    }

    """
  }
}
