import ClusterBootstrap
import ClusterHarness
import Logging
import NetworkTypes
import NodeConfig
import PosixStorage
import RaftTypes
import Replica
import Testing

@testable import QuoinServer

@Suite("A node beside an earlier cluster")
struct EarlierClusterTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func configuration(_ text: String) throws -> NodeConfiguration {
    let path = directory.path + "/node.yaml"
    let node = """
      node: {id: 1, data: \(directory.path)/n1}
      listen: {client: '10.0.0.1:7379', peer: '10.0.0.1:7380'}

      """
    try ClusterCreation.write(node + text, to: path)
    return try NodeConfiguration(ConfigurationValues(file: path, settings: [:]))
  }

  @Test("an installed founder takes part in a founding only with a permit")
  func permit() throws {
    let settings = try configuration(
      """
      node.name: 10.0.0.1
      cluster: {founders: [10.0.0.1, 10.0.0.2, 10.0.0.3], secret: \(directory.path)/secret}
      """)
    let files = PosixFileSystem(root: settings.data)
    try files.makeRoot()
    let bootstrap = NodeBootstrapper(
      try #require(settings.replicas), files, backups: nil, vip: .none, log: Logger(label: "test"))
    func takesPart() throws -> Bool {
      let needsPermit = settings.foundingObstacle != nil
      return try bootstrap.founder(newDisk: DiskIncarnation(1), needsPermit: needsPermit) != nil
    }
    #expect(try !takesPart())
    try MembershipRecord.permitFounding(in: settings.data)
    #expect(try takesPart())
  }

  @Test("a copy has no networks, VIP or backup command, and writes only beside its own backups")
  func copy() throws {
    let settings = try configuration(
      """
      vip: {mode: command, address: 10.0.0.100, command: /bin/true}
      addresses.networks: 10.0.0.0/24
      backup: {to: \(directory.path), command: /bin/true}
      """)
    let empty = settings.restricted(toCopy: ClusterID(0xab, epoch: 2))
    #expect(empty.services.networks.isEmpty && empty.virtualAddress == .none)
    #expect(empty.backups != nil && empty.backups?.command == nil)
    try ClusterCreation.write("", to: directory.path + "/1798000000-ab.1-n1-9-9.snapshot")
    #expect(settings.restricted(toCopy: ClusterID(0xab, epoch: 1)).backups != nil)
    #expect(settings.restricted(toCopy: ClusterID(0xab, epoch: 2)).backups == nil)
  }
}
