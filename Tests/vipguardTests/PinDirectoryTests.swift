import Foundation
import NetworkTypes
import Testing

@testable import AddressGuard

@Suite("The directory of pin records")
struct PinDirectoryTests {
  @Test("a record belongs to one socket and one boot, and only root may have written it")
  func scope() throws {
    let (files, parent) = (FileManager.default, NSTemporaryDirectory() + "/pins-\(UUID())")
    try files.createDirectory(atPath: parent, withIntermediateDirectories: true)
    defer { try? files.removeItem(atPath: parent) }
    let address = try #require(IPAddress("fd00::1"))
    try PinDirectory(socket: parent + "/a").store([1, 2], of: address)
    #expect(try PinDirectory(socket: parent + "/b").addresses() == [])
    try UnitFileAccess.write([3], to: parent + "/a.pins/10.0.0.1@0123-1")
    let directory = PinDirectory(socket: parent + "/a")
    #expect(try directory.addresses() == [address] && directory.record(of: address) == [1, 2])
    try directory.store(nil, of: address)
    #expect(try directory.addresses() == [])
    let other = try #require(directory.allRecords().first)
    #expect(try directory.record(of: other.address, in: other.scope) == [3])
    chmod(parent + "/a.pins", 0o777)
    #expect(throws: SystemError.self) { try directory.addresses() }
  }
}
