import ClusterAdmin
import Determinism
import EntryFormat
import Glibc
import KeyValueClient
import NetworkTypes
import NodeConfig
import PosixStorage
import RaftTypes
import TestTraits
import Testing
import WriteAheadLog

@testable import ClusterBootstrap
@testable import kvctl

/// A directory that is removed when the test is over.
final class TemporaryDirectory {
  let path: String

  init() throws {
    guard let name = strdup("/tmp/kvctl-test-XXXXXX") else { throw CommandFailure("no memory") }
    defer { free(name) }
    guard mkdtemp(name) != nil else { throw CommandFailure("no temporary directory") }
    path = String(cString: name)
  }

  deinit {
    for name in ["/c", "/moved"] { try? DirectoryRemoval.remove(path + name) }
    rmdir(path)
  }
}

private func creation(_ directory: String, nodes: Int = 3) -> ClusterCreation {
  ClusterCreation(
    directory: directory,
    nodes: (1...nodes).map { number in
      BasicNodeConfiguration(
        id: UInt64(number),
        client: HostPort(host: "127.0.0.1", port: UInt16(7380 + number)),
        peer: HostPort(host: "127.0.0.1", port: UInt16(7390 + number)),
        virtualAddress: HostPort(host: "127.0.0.100", port: 7379))
    })
}

private func findings(_ directory: String) throws -> [LogInspectionResult] {
  var found: [LogInspectionResult] = []
  try LogInspection(PosixFileSystem(root: directory, access: .readOnly)).run { found.append($0) }
  return found
}

private func wipe(_ directory: String) throws {
  let files = PosixFileSystem(root: directory)
  for subdirectory in ["wal", "snapshots"] {
    for name in try files.list(subdirectory) { try files.remove("\(subdirectory)/\(name)") }
    rmdir("\(directory)/\(subdirectory)")
  }
  for name in try files.list("") { try files.remove(name) }
}

@Suite("kvctl cluster init")
struct ClusterCreationTests {
  @Test("every disk gets the same genesis, with all voters and their own incarnation", .optimized)
  func genesis() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try creation(directory).run()
    var genesisEntries: [Entry] = []
    for number in 1...3 {
      for finding in try findings("\(directory)/n\(number)") {
        switch finding {
        case .record(_, let entries):
          genesisEntries += entries.filter { if case .genesis = $0.payload { true } else { false } }
        case .identity(let identity): #expect(identity.node == NodeID(UInt64(number)))
        case .ballot, .snapshot, .segment: break
        case .faulty, .tornTail, .damage: Issue.record("\(finding)")
        }
      }
    }
    #expect(genesisEntries.count == 3)
    #expect(Set(genesisEntries).count == 1)
    guard case .genesis(_, let membership)? = genesisEntries.first?.payload else {
      Issue.record("no genesis")
      return
    }
    #expect(membership.voters == [NodeID(1), NodeID(2), NodeID(3)])
    #expect(Set(membership.members.values.map(\.incarnation)).count == 3)
    #expect(membership.members[NodeID(2)]?.clientAddress == "127.0.0.1:7382")
    #expect(membership.members[NodeID(2)]?.peerAddress == "127.0.0.1:7392")
  }

  @Test("cluster up reads the node files written by cluster init", .optimized)
  func nodeFiles() throws {
    let temporary = try TemporaryDirectory()
    let creation = creation(temporary.path + "/c")
    try creation.run()
    let cluster = try LocalCluster(directory: temporary.path + "/c")
    #expect(cluster.nodes.map(\.file) == creation.nodes)
    #expect(cluster.endpoints.first == Endpoint(host: "127.0.0.100", port: 7379))
    #expect(cluster.endpoints.count == 4)
  }

  @Test("a node's file may have comments and single quotes", .optimized)
  func editedFile() throws {
    let temporary = try TemporaryDirectory()
    let creation = creation(temporary.path + "/c", nodes: 1)
    try creation.run()
    let text = creation.nodes[0].text.replacing("id: 1", with: "id: 1  # the first")
      .replacing("\"", with: "'")
    try ClusterCreation.write(text, to: temporary.path + "/c/n1/node.yaml")
    #expect(try LocalCluster(directory: temporary.path + "/c").nodes.map(\.file) == creation.nodes)
  }

  @Test("a cluster is created once", .optimized)
  func once() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try creation(directory).run()
    let before = try findings(directory + "/n1")
    let failure = #expect(throws: CommandFailure.self) { try creation(directory).run() }
    #expect(failure?.message.contains("cluster up") == true)
    #expect(try findings(directory + "/n1") == before)
  }

  @Test(
    "pitfall 69: with two of three disks wiped it refuses, touches nothing and names the remedy",
    .optimized)
  func wipedMajority() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try creation(directory).run()
    let before = try findings(directory + "/n1")
    for node in ["/n2", "/n3"] { try wipe(directory + node) }
    let failure = #expect(throws: CommandFailure.self) { try creation(directory).run() }
    #expect(failure?.message.contains("found data for n1 but not for n2, n3") == true)
    #expect(failure?.message.contains("restore") == true)
    #expect(try findings(directory + "/n1") == before)
    #expect(try LocalCluster.names(in: directory + "/n2").isEmpty)
    // Creation also fails if the directories themselves are missing.
    for node in ["/n2", "/n3"] { rmdir(directory + node) }
    #expect(throws: CommandFailure.self) { try creation(directory).run() }
    #expect(try LocalCluster.nodeDirectories(directory) == [directory + "/n1"])
  }

  @Test("a directory with other files is refused")
  func foreign() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    mkdir(directory, 0o700)
    mkdir(directory + "/photos", 0o700)
    defer { rmdir(directory + "/photos") }
    let failure = #expect(throws: CommandFailure.self) { try creation(directory).run() }
    #expect(failure?.message.contains("photos") == true)
  }

  @Test("a mount point with lost+found is an empty directory, also of one node", .optimized)
  func mountPoint() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    let roots = [directory, directory + "/n2"]
    for path in roots {
      #expect(mkdir(path, 0o700) == 0 && mkdir(path + "/lost+found", 0o700) == 0)
    }
    try creation(directory).run()
    #expect(try LocalCluster(directory: directory).nodes.count == 3)
    for path in roots { #expect(rmdir(path + "/lost+found") == 0, "it was touched") }
  }

  /// Reproduces the state of a creation that was interrupted after staging all nodes.
  private func prepare(_ directory: String) throws {
    try creation(directory).run()
    for number in 1...3 {
      let path = "\(directory)/n\(number)"
      let names = try LocalCluster.names(in: path).filter { $0 != "lock" }
      #expect(mkdir(path + "/epoch-1.new", 0o700) == 0)
      for name in names { #expect(rename("\(path)/\(name)", "\(path)/epoch-1.new/\(name)") == 0) }
    }
  }

  @Test("a creation that was interrupted before any node had its data is begun anew", .optimized)
  func interruptedEarly() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try prepare(directory)
    let before = try LogContents.identity(PosixFileSystem(root: directory + "/n1/epoch-1.new"))
    try ClusterCreation.finishInterrupted(directory)
    #expect(try LocalCluster(directory: directory).nodes.isEmpty)
    try creation(directory).run()
    let after = try LogContents.identity(PosixFileSystem(root: directory + "/n1"))
    #expect(after.cluster != before.cluster)
    #expect(
      try LocalCluster.names(in: directory + "/n2").sorted() == [
        "ballot", "identity", "lock", "node.yaml", "snapshots", "wal",
      ])
  }

  @Test("a creation interrupted after the first node got its data is completed", .optimized)
  func interruptedLate() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try prepare(directory)
    try ClusterCreation.finish(directory + "/n1", in: directory)
    try ClusterCreation.finishInterrupted(directory)
    #expect(try LocalCluster(directory: directory).nodes.count == 3)
    let clusters = try (1...3).map { number in
      try LogContents.identity(PosixFileSystem(root: "\(directory)/n\(number)")).cluster
    }
    #expect(Set(clusters).count == 1)
  }

  @Test("root's password appears exactly when an interrupted creation is completed", .optimized)
  func interruptedPassword() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    let password = RootPassword(in: directory)
    try prepare(directory)
    try password.stage("abandoned")
    try ClusterCreation.finishInterrupted(directory)
    try creation(directory).run()
    #expect(try LocalCluster.names(in: directory).sorted() == ["n1", "n2", "n3"])
    try DirectoryRemoval.remove(directory)

    try prepare(directory)
    try password.stage("kept")
    #expect(rename(directory + "/n1/epoch-1.new/node.yaml", directory + "/n1/node.yaml") == 0)
    try ClusterCreation.finishInterrupted(directory)
    #expect(password.exists)
  }

  @Test("an unfinished format is not data, but a log without an identity is")
  func unfinishedFormat() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try PosixFileSystem(root: directory + "/n4/wal").makeRoot()
    #expect(try ClusterCreation.inspect(directory) == .occupied(full: ["n4"], empty: []))
    try ClusterCreation.write("", to: directory + "/n4/identity.partial")
    #expect(try ClusterCreation.inspect(directory) == .free)
  }

  @Test("a failed creation leaves no files behind")
  func failed() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    #expect(throws: CommandFailure.self) {
      try creation(directory).run(epoch: 1) { (file, _) throws(CommandFailure) in
        if file.id == 3 { throw CommandFailure("no space") }
      }
    }
    #expect(try LocalCluster.names(in: temporary.path).isEmpty)
  }

  @Test("removing a cluster fails if its directory contains unrelated files", .optimized)
  func removal() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try creation(directory).run()
    let unrelatedDirectory = directory + "/n2/thesis"
    #expect(mkdir(unrelatedDirectory, 0o700) == 0)
    let failure = #expect(throws: CommandFailure.self) { try DirectoryRemoval.remove(directory) }
    #expect(failure?.message.contains("thesis") == true)
    #expect(try LocalCluster(directory: directory).nodes.count == 3)
    #expect(rmdir(unrelatedDirectory) == 0)
  }
}

@Suite("A cluster's directory is moved and copied")
struct MovedClusterTests {
  /// Creates a cluster as release 67a7e5d did, with the absolute data path in each node.yaml.
  private func createLegacyCluster(_ directory: String) throws {
    try creation(directory).run()
    for number in 1...3 {
      let path = "\(directory)/n\(number)"
      var file = try #require(try LocalCluster(directory: directory).nodes.first).file
      file.id = UInt64(number)
      let text = file.text.replacing(
        "  id: \(number)\n", with: "  id: \(number)\n  data: \"\(path)\"\n")
      try ClusterCreation.write(text, to: path + "/node.yaml")
    }
  }

  @Test("a moved cluster uses its new location, even if node.yaml has the old path", .optimized)
  func moved() throws {
    let temporary = try TemporaryDirectory()
    let (first, second) = (temporary.path + "/c", temporary.path + "/moved")
    try createLegacyCluster(first)
    #expect(rename(first, second) == 0)
    #expect(
      try LocalCluster(directory: second).nodes.map(\.data) == (1...3).map { "\(second)/n\($0)" })
    #expect(try LocalCluster.dataDirectories(second) == (1...3).map { "\(second)/n\($0)" })
  }

  @Test(
    "a copied cluster never uses the original's data, even if its own is missing", .optimized
  )
  func copied() throws {
    let temporary = try TemporaryDirectory()
    let (first, second) = (temporary.path + "/c", temporary.path + "/moved")
    try createLegacyCluster(first)
    // Copy only the node directories and their node.yaml, without data.
    for number in 1...3 {
      let path = "\(second)/n\(number)"
      try PosixFileSystem(root: path).makeRoot()
      let text = try InputFile("\(first)/n\(number)/node.yaml").readAll(limit: 10_000)
      try ClusterCreation.write(String(decoding: text, as: UTF8.self), to: path + "/node.yaml")
    }
    #expect(
      try LocalCluster(directory: second).nodes.map(\.data) == (1...3).map { "\(second)/n\($0)" })
  }

  @Test("a data directory configured on another disk is used", .optimized)
  func externalDataDirectory() throws {
    let temporary = try TemporaryDirectory()
    let directory = temporary.path + "/c"
    try createLegacyCluster(directory)
    let dataPath = temporary.path + "/disk"
    #expect(mkdir(dataPath, 0o700) == 0)
    defer { rmdir(dataPath) }
    let path = directory + "/n2/node.yaml"
    let text = String(decoding: try InputFile(path).readAll(limit: 10_000), as: UTF8.self)
    try ClusterCreation.write(text.replacing("\(directory)/n2", with: dataPath), to: path)
    #expect(try LocalCluster(directory: directory).nodes[1].data == dataPath)
    #expect(try LocalCluster.dataDirectories(directory).contains(dataPath))
  }
}
