import Glibc
import NodeConfig
import RaftTypes
import Testing

@testable import QuoinServer

@Suite("Where a node's data is")
struct DataDirectoryTests {
  /// Two directories, the first of a node, which holds its file.
  private final class Places {
    let root: String
    let own: String
    var other: String { root + "/other" }
    var file: String { own + "/node.yaml" }

    init(_ name: String = "own") throws {
      var template = Array("/tmp/quoin-data-XXXXXX".utf8CString)
      root = String(cString: try #require(mkdtemp(&template)))
      own = root + "/" + name
      #expect(mkdir(own, 0o700) == 0)
      close(open(file, O_WRONLY | O_CREAT, 0o600))
    }

    func makeNode(_ directory: String) {
      mkdir(directory, 0o700)
      close(open(directory + "/identity", O_WRONLY | O_CREAT, 0o600))
    }

    deinit {
      for directory in [own, other] {
        unlink(directory + "/node.yaml")
        unlink(directory + "/identity")
        rmdir(directory)
      }
      rmdir(root)
    }
  }

  @Test("beside the file, when that lies in a node's data and names no place")
  func beside() throws {
    let places = try Places()
    #expect(throws: ConfigurationFault.self) {
      _ = try DataDirectory.path(of: NodeID(3), named: nil, in: places.file)
    }
    places.makeNode(places.own)
    #expect(try DataDirectory.path(of: NodeID(3), named: nil, in: places.file) == places.own)
    #expect(throws: ConfigurationFault.self) {
      _ = try DataDirectory.path(of: NodeID(3), named: nil, in: nil)
    }
  }

  @Test("beside the file, when a node that lost its data has its name yet")
  func lost() throws {
    let places = try Places("n3")
    let found = try DataDirectory.path(of: NodeID(3), named: nil, in: places.file)
    #expect(found == places.own)
    #expect(throws: ConfigurationFault.self) {
      _ = try DataDirectory.path(of: NodeID(4), named: nil, in: places.file)
    }
  }

  @Test("where the file says, when that lies elsewhere")
  func named() throws {
    let places = try Places()
    #expect(
      try DataDirectory.path(of: NodeID(3), named: places.other, in: places.file) == places.other)
    #expect(try DataDirectory.path(of: NodeID(3), named: places.own, in: places.file) == places.own)
  }

  @Test("a moved directory is used where it is, a copy never runs on what it was copied from")
  func moved() throws {
    let places = try Places()
    places.makeNode(places.own)
    #expect(
      try DataDirectory.path(of: NodeID(3), named: places.other, in: places.file) == places.own)
    places.makeNode(places.other)
    let fault = #expect(throws: ConfigurationFault.self) {
      _ = try DataDirectory.path(of: NodeID(3), named: places.other, in: places.file)
    }
    #expect(fault?.description.contains("--node-data") == true)
    // Said by a flag or the environment.
    #expect(try DataDirectory.path(of: NodeID(3), named: places.other, in: nil) == places.other)
  }
}
