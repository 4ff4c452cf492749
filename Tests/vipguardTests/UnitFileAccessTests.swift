import Testing

@testable import AddressGuard

@Suite("A unit's unreadable files do not count as missing")
struct UnitFileAccessTests {
  /// A name that is too long fails for root too.
  private let unreadable = "/" + String(repeating: "x", count: 300)

  @Test("only a missing process has exited")
  func cgroups() throws {
    #expect(try CgroupHierarchy.cgroups(of: .max).isEmpty)
    #expect(throws: SystemError.self) { try CgroupHierarchy.cgroups(of: 1, procfs: unreadable) }
  }

  @Test("a failed lookup is an error")
  func exists() throws {
    #expect(
      try ["/", "/proc/0", "/dev/null/x"].map(UnitFileAccess.exists) == [true, false, false])
    #expect(throws: SystemError.self) { try UnitFileAccess.exists(unreadable) }
  }

  @Test("a kill that cannot list the processes is an error")
  func kill() {
    let hierarchy = CgroupHierarchy(mount: unreadable, root: "")
    #expect(throws: SystemError.self) { try hierarchy.kill("/db.service") }
  }
}
