import ClusterHarness
import Glibc
import TestTraits
import Testing

@Suite("The cluster harness", .realTime, .serialized)
struct ClusterHarnessTests {
  @Test("a temporary directory is removed unless it is kept", arguments: [false, true])
  func temporaryDirectory(isKept: Bool) throws {
    func use() throws -> String {
      let directory = try TemporaryDirectory()
      try TextFile.write("text", to: directory.path + "/file")
      if isKept { directory.keep() }
      return directory.path
    }
    let path = try use()
    defer { Directory.remove(path) }
    #expect((access(path, F_OK) == 0) == isKept)
  }

  @Test("the launcher reports only the exits that it has not caused")
  func unexpectedExit() async throws {
    let directory = try TemporaryDirectory()
    let launcher = try ClusterLauncher(kvnode: "kvnode") { id in
      NodeSpec(
        id, data: "", configurationFile: "", stem: "\(directory.path)/\(id)", client: "", peer: "")
    }
    try launcher.start(1, wrapper: ["sh", "-c", "exit 3"])
    try launcher.start(2, wrapper: ["sh", "-c", "exec sleep 60"])
    _ = try await launcher.process(1)?.waitForExit()
    #expect(launcher.kill(2))
    #expect([1, 2].map(launcher.unexpectedExit) == [.exit(3), nil])
  }

  @Test(
    "a network is built without a change to the caller's namespace",
    .enabled(if: NetworkNamespace.isSupported, "needs root to make network namespaces"))
  func network() throws {
    let origin = try NetworkNamespace.current()
    let (one, other) = (try NetworkNamespace.create(), try NetworkNamespace.create())
    try one.connect(other, port: "port", addresses: ["10.77.0.1/24"])
    #expect(try other.sh("ip address").contains("10.77.0.1/24"))
    #expect(try one.withThread { one.isCurrent && !origin.isCurrent })
    #expect(throws: HarnessError.self) { try one.ip(["link delete missing"]) }
    #expect(origin.isCurrent)
  }
}
