import AdminSupport
import ClusterBootstrap
import Glibc
import NodeConfig
import Testing

@Suite("A machine's record of its membership")
struct MembershipRecordTests {
  private static let node = "node: {id: 2, data: /var/lib/quoin/n2, name: b}\n"

  /// Reads the record beside a configuration, in which `DIR` stands for its directory.
  private func read(_ text: String?, record: String? = nil) throws -> MembershipRecord? {
    let directory = "/tmp/quoin-record-\(UInt64.random(in: .min ... .max))"
    mkdir(directory, 0o700)
    defer { try? DirectoryRemoval.removeNode(directory) }
    let path = directory + "/node.yaml"
    if let text { try ClusterCreation.write(text.replacing("DIR", with: directory), to: path) }
    if let record { try ClusterCreation.write(record, to: MembershipRecord.path(beside: path)) }
    return try MembershipRecord.read(beside: path)
  }

  @Test(
    "a configuration from the setup of 0.4.0 counts as a record, and a handwritten one does not")
  func earlierRelease() throws {
    let header = "# This node's settings: see /usr/share/doc/quoin/reference/CONFIGURATION.md.\n"
    #expect(try read(header + Self.node)?.node == 2)
    #expect(try read(Self.node + "cluster.secret: DIR/secret\n")?.node == 2)
    #expect(try read(Self.node + "cluster.secret: /run/secret\n") == nil)
    #expect(try read(nil) == nil)
  }

  @Test("the record outlives the configuration, and a damaged one is not taken for none")
  func stored() throws {
    for restore in ["", "cluster.restore: '/mnt/a \"b\"'\n"] {
      let file = try ConfigurationFile(text: Self.node + restore)
      let record = try #require(MembershipRecord(of: file))
      #expect(try read(nil, record: record.text) == record)
    }
    #expect(throws: (any Error).self) { try read(nil, record: "") }
  }
}
