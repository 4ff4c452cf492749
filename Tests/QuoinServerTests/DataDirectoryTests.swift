import Glibc
import NodeConfig
import RaftTypes
import Testing

@testable import QuoinServer

@Suite("Locating the data directory")
struct DataDirectoryTests {
  /// Two temporary directories, of which `own` contains the node's configuration file.
  private final class TestDirectories {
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

  @Test("defaults to the configuration file's directory if that holds node data")
  func beside() throws {
    let directories = try TestDirectories()
    #expect(throws: ConfigurationError.self) {
      _ = try DataDirectory.path(of: NodeID(3), configured: nil, in: directories.file)
    }
    directories.makeNode(directories.own)
    #expect(
      try DataDirectory.path(of: NodeID(3), configured: nil, in: directories.file)
        == directories.own)
    #expect(throws: ConfigurationError.self) {
      _ = try DataDirectory.path(of: NodeID(3), configured: nil, in: nil)
    }
  }

  @Test("defaults to a wiped directory if it is named after the node")
  func lost() throws {
    let directories = try TestDirectories("n3")
    let found = try DataDirectory.path(of: NodeID(3), configured: nil, in: directories.file)
    #expect(found == directories.own)
    #expect(throws: ConfigurationError.self) {
      _ = try DataDirectory.path(of: NodeID(4), configured: nil, in: directories.file)
    }
  }

  @Test("uses the configured path if the file is outside a data directory")
  func named() throws {
    let directories = try TestDirectories()
    #expect(
      try DataDirectory.path(of: NodeID(3), configured: directories.other, in: directories.file)
        == directories.other)
    #expect(
      try DataDirectory.path(of: NodeID(3), configured: directories.own, in: directories.file)
        == directories.own)
  }

  @Test("a moved directory is used in place, and a copy never uses the original's data")
  func moved() throws {
    let directories = try TestDirectories()
    directories.makeNode(directories.own)
    #expect(
      try DataDirectory.path(of: NodeID(3), configured: directories.other, in: directories.file)
        == directories.own)
    directories.makeNode(directories.other)
    let error = #expect(throws: ConfigurationError.self) {
      _ = try DataDirectory.path(of: NodeID(3), configured: directories.other, in: directories.file)
    }
    #expect(error?.description.contains("--node-data") == true)
    // A path from a flag or the environment is used as given.
    #expect(
      try DataDirectory.path(of: NodeID(3), configured: directories.other, in: nil)
        == directories.other)
  }
}
