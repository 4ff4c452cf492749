import BinaryCodec
import Glibc
import KeyValueStore
import RaftTypes
import TestTraits
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("Files that kvctl writes", .serialized, .realTime)
struct OutputDestinationTests {
  private func state(hash: UInt64? = nil) -> (StoreView, SnapshotDescriptor) {
    var store = Store()
    store.advance(to: LogIndex(1), time: LogTime(milliseconds: 1))
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
    let descriptor = SnapshotDescriptor(
      position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: store.appliedTime,
      membership: Membership(voters: [member]), cluster: ClusterID(1, epoch: 1),
      stateHash: hash ?? store.stateHash)
    return (store.view(), descriptor)
  }

  private func target(_ name: String, hash: UInt64? = nil) throws -> StagedSnapshotFile {
    let (view, descriptor) = state(hash: hash)
    return try StagedSnapshotFile(try OutputDestination(name), holding: view, descriptor)
  }

  private func content(_ path: String) throws -> [UInt8] {
    Array(try InputFile(path).readAll(limit: 1 << 20))
  }

  @Test("a snapshot with right checksums and a wrong state replaces nothing, and enters no stream")
  func undecodable() throws {
    let file = try TemporaryFile("old")
    let descriptor = open(file.path, O_WRONLY | O_APPEND | O_CLOEXEC)
    defer { close(descriptor) }
    for name in [file.path, "/proc/self/fd/\(descriptor)"] {
      let failure = #expect(throws: CommandFailure.self) { try target(name, hash: 1).finish() }
      #expect(failure?.message.contains("could not be restored") == true)
      #expect(try content(file.path) == Array("old".utf8))
    }
    #expect(FileKind.of(file.path + ".partial") == .missing)
  }

  @Test("writing to a full device fails")
  func full() throws {
    let descriptor = open("/dev/full", O_WRONLY | O_CLOEXEC)
    defer { close(descriptor) }
    let failure = #expect(throws: CommandFailure.self) {
      try target("/proc/self/fd/\(descriptor)").finish()
    }
    #expect(failure?.status == .failed && failure?.message.contains("incomplete") == true)
  }

  @Test(
    "a terminal is refused",
    .enabled(if: access("/dev/ptmx", W_OK) == 0, "needs /dev/ptmx to open a pseudoterminal"))
  func terminal() throws {
    let descriptor = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC)
    defer { close(descriptor) }
    let failure = #expect(throws: CommandFailure.self) {
      try OutputDestination("/proc/self/fd/\(descriptor)")
    }
    #expect(failure?.message.contains("is a terminal") == true)
  }

  @Test("of two saves to one file, the first does not deliver the second's unfinished file")
  func twoSaves() throws {
    let file = try TemporaryFile("old")
    let first = try target(file.path)
    let second = try target(file.path)
    #expect(throws: CommandFailure.self) { try first.finish() }
    #expect(try second.finish().size == content(file.path).count)
  }

  @Test("a state file path follows symlinks, and cannot be a stream or a link loop")
  func regularFile() throws {
    let file = try TemporaryFile()
    let link = file.path + ".new"
    try #require(symlink(file.path, link) == 0)
    #expect(try OutputDestination.regularFile(link) == OutputDestination.regularFile(file.path))
    try #require(unlink(file.path) == 0 && symlink(link, file.path) == 0)
    for name in ["-", "/dev/null", "/dev/stdout", "/", "", link] {
      #expect(throws: CommandFailure.self, "\(name)") { try OutputDestination.regularFile(name) }
    }
  }
}
