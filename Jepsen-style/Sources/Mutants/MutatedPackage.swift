import Foundation

/// A copy of the project with mutants in it, none of them active. The number in the environment
/// variable `MUTANT` enables one when a program of the copy starts.
public struct MutatedPackage: Sendable {
  static let switchModule = "MutantSwitch"
  /// The program of the copy that runs seeds.
  static let host = "MutantHost"
  static let variable = "MUTANT"

  private let shelf: MutantShelf
  private let folder: String

  /// - Parameter folder: where the copy goes; what stands there of an earlier copy is reused.
  public init(_ shelf: MutantShelf, in folder: String) {
    self.shelf = shelf
    self.folder = folder
  }

  /// Builds the simulator with its mutants.
  /// - Returns: the program that runs seeds.
  public func buildSimulator() throws(MutantError) -> String {
    try copy(["Sources", "Jepsen-style/Sources"], tested: false)
    try build([
      "QUOIN_EXECUTABLES=\(Self.host)", "swift", "build", "-c", "release", "-debug-info-format",
      "none", "--product", Self.host, "--package-path", folder,
    ])
    return "\(folder)/.build/release/\(Self.host)"
  }

  /// Builds the tests that mutants name, with those mutants, and checks that they pass without any.
  /// - Returns: the test bundle.
  public func buildTests() throws(MutantError) -> String {
    try copy(
      ["Sources", "Tests", "Jepsen-style/Sources", "Jepsen-style/Tests", "scripts"], tested: true)
    let tests = Set(shelf.mutants.compactMap(\.test)).sorted()
    let targets = Set(tests.map { $0.prefix { $0 != "." } }).sorted().joined(separator: " ")
    try build([
      "QUOIN_SLOW_TESTS=1", "bash", "\(folder)/scripts/test", "--only", targets,
      tests.map(TestRun.filter).joined(separator: "|"),
    ])
    return "\(folder)/.build/unoptimized/quoinPackageTests.xctest"
  }

  private func copy(_ directories: [String], tested: Bool) throws(MutantError) {
    var files: [String: Data] = [:]
    for path in directories.flatMap({ Self.files(in: $0, below: shelf.root) }) {
      guard let data = FileManager.default.contents(atPath: "\(shelf.root)/\(path)") else {
        throw .unreadable(path: "\(shelf.root)/\(path)")
      }
      files[path] = data
    }
    let woven = try shelf.wovenSources(tested: tested)
    for (path, text) in woven { files[path] = Data(text.utf8) }
    let modules = Set(woven.map { String($0.path.split(separator: "/")[2]) }).sorted()
    let manifest = try MutantShelf.text(of: "\(shelf.root)/Package.swift")
    files["Package.swift"] = Data((manifest + Self.manifestEnd(modules, tested: tested)).utf8)
    files["\(Self.switchModule)/\(Self.switchModule).swift"] = Data(Self.switchSource.utf8)
    for path in directories.flatMap({ Self.files(in: $0, below: folder) }) where files[path] == nil
    {
      guard unlink("\(folder)/\(path)") == 0 else { throw .unwritable(path: "\(folder)/\(path)") }
    }
    for (path, data) in files { try Self.write(data, to: "\(folder)/\(path)") }
  }

  /// Regular files, but for hidden ones such as build results.
  private static func files(in directory: String, below root: String) -> [String] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(directory)")) ?? []
    return names.filter { !$0.hasPrefix(".") }.flatMap { name in
      let path = "\(directory)/\(name)"
      let type = (try? FileManager.default.attributesOfItem(atPath: "\(root)/\(path)"))?[.type]
      return type as? FileAttributeType == .typeRegular ? [path] : files(in: path, below: root)
    }
  }

  // What is there already stays untouched, so that a second build compiles only what changed.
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

  private func build(_ words: [String]) throws(MutantError) {
    let log = "\(folder)/build.log"
    guard try Self.run(words, log: log) != 0 else { return }
    let lines = (try? MutantShelf.text(of: log))?.split(separator: "\n") ?? []
    let errors = lines.filter { $0.contains("error:") || $0.contains("recorded an issue") }
    throw .build(
      log: (errors.isEmpty ? lines.suffix(20)[...] : errors[...]).joined(separator: "\n"))
  }

  /// Runs `env WORDS` to its end, and returns its exit status or signal.
  static func run(_ words: [String], log: String) throws(MutantError) -> Int32 {
    try write(Data(), to: log)
    guard let output = FileHandle(forWritingAtPath: log) else { throw .unwritable(path: log) }
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = words
    (process.standardOutput, process.standardError) = (output, output)
    do { try process.run() } catch { throw .build(log: "env cannot be run: \(error)") }
    process.waitUntilExit()
    return process.terminationStatus
  }

  private static let switchSource = """
    import Glibc

    /// The number of the mutant that this process is; 0: none.
    public let activeMutant: Int = getenv("\(variable)").flatMap { Int(String(cString: $0)) } ?? 0

    """

  /// Appended to the product's manifest. For the simulator, QUOIN_EXECUTABLES leaves only the
  /// targets that the host needs.
  private static func manifestEnd(_ modules: [String], tested: Bool) -> String {
    """

    for target in package.targets where \(modules).contains(target.name) {
      // A mutant may leave a variable unused; that is no reason not to build it.
      target.swiftSettings = language
      target.dependencies.append("\(switchModule)")
    }
    package.targets.append(.target(name: "\(switchModule)", path: "\(switchModule)"))
    if \(!tested) {
      package.dependencies = []
      package.products = [.executable(name: "\(host)", targets: ["\(host)"])]
    }

    """
  }
}
