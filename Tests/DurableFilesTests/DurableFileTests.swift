import DurableFiles
import Foundation
import Testing

/// What reaches the disk is tested by scripts/trials/power-loss.
@Suite("Durable files")
final class DurableFileTests {
  private let directory = NSTemporaryDirectory() + "quoin-durable-" + UUID().uuidString
  private var file: String { directory + "/file" }

  init() throws { try DurableFile.makeDirectory(directory + "/", mode: 0o700) }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func text(_ path: String) throws -> String {
    try String(contentsOfFile: path, encoding: .utf8)
  }

  private func mode(_ path: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
  }

  @Test("a write replaces the file and its mode, and what an interrupted write left")
  func write() throws {
    try DurableFile.write("a longer text".utf8, to: file, mode: 0o644)
    try DurableFile.write("torn".utf8, to: file + DurableFile.partialSuffix, mode: 0o644)
    try DurableFile.write("key".utf8, to: file, mode: 0o600)
    #expect(try text(file) == "key")
    #expect(try mode(file) == 0o600)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["file"])
  }

  @Test("an update keeps a symbolic link and the mode of its target")
  func update() throws {
    let link = directory + "/link"
    try DurableFile.write("old".utf8, to: file, mode: 0o640)
    try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: "file")
    try DurableFile.update(link, to: "new")
    #expect(try text(file) == "new")
    #expect(try mode(file) == 0o640)
    #expect(try FileManager.default.destinationOfSymbolicLink(atPath: link) == "file")
  }

  @Test("an update reaches every name of a file")
  func hardLink() throws {
    try DurableFile.write("the old text".utf8, to: file, mode: 0o644)
    try FileManager.default.linkItem(atPath: file, toPath: file + "2")
    try DurableFile.update(file, to: "new")
    #expect(try text(file + "2") == "new")
  }

  @Test("a failed write names the file, and leaves nothing")
  func failedWrite() throws {
    try DurableFile.makeDirectory(file, mode: 0o700)
    let error = #expect(throws: DurableFileError.self) {
      try DurableFile.write([], to: self.file, mode: 0o600)
    }
    #expect(error?.description == "cannot write \(file): Is a directory")
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["file"])
  }

  @Test("a missing source is reported, and a missing target directory is an error")
  func missing() throws {
    #expect(try !DurableFile.remove(file))
    #expect(try !DurableFile.move(file, to: file + "2"))
    try DurableFile.write([], to: file, mode: 0o600)
    #expect(throws: DurableFileError.self) {
      try DurableFile.move(self.file, to: self.directory + "/missing/file")
    }
    #expect(try DurableFile.move(file, to: file + "2"))
    #expect(try DurableFile.remove(file + "2"))
  }
}
