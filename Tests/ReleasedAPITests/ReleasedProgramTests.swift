import Glibc
import KeyValueClient
import PosixStorage
import ServedStore
import TestTraits
import Testing

@Suite("Programs written against the first release", .serialized, .realTime)
struct ReleasedProgramTests {
  @Test("one that uses every function of the client compiles, and gets what it got")
  func client() async throws {
    let store = try await ServedStore.start()
    let program = ClientProgram(port: store.port)
    #expect(program.settings().prefix(2) == ["[::1]:7381", "node:1"])
    #expect(try await program.writeAndRead() == ["Bern", "Zürich"])
    #expect(try await program.listAndDelete() == [1, 2, 1, 5])
    #expect(try await program.transact())
    try await program.client.put("greeting", "hello")
    #expect(try await program.client.get("greeting") == "hello")
    #expect(
      try await program.administer() == ["true", "4096", "none", "true", "false", "d1"])
    let endpoint = Endpoint(host: "127.0.0.1", port: store.port)
    #expect(try await program.download(from: endpoint) == .notApplied)
  }

  @Test("one that drives a core, a log and a store compiles, and gets what it got")
  func libraries() throws {
    var name = Array("/tmp/quoin-released-XXXXXX".utf8CString)
    let root = try #require(mkdtemp(&name).map { String(cString: $0) })
    defer { remove(root) }
    let program = LibraryProgram(files: PosixFileSystem(root: root))
    #expect(try program.run() == ["[ArraySlice([2])]", "2", "true", "1"])
  }

  private func remove(_ directory: String) {
    guard let stream = opendir(directory) else { return }
    while let entry = readdir(stream) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) {
        $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
      }
      guard name != ".", name != ".." else { continue }
      let path = directory + "/" + name
      if entry.pointee.d_type == UInt8(DT_DIR) { remove(path) } else { unlink(path) }
    }
    closedir(stream)
    rmdir(directory)
  }
}
