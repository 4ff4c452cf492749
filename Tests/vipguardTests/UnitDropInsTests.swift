import Glibc
import Testing

@testable import AddressGuard

@Suite("Unit files and drop-ins")
final class UnitDropInsTests {
  private let root: String
  private let system: String
  private let dropIns: UnitDropIns

  init() throws {
    var template = Array("/tmp/quoin-units-XXXXXX".utf8CString)
    root = try String(cString: #require(mkdtemp(&template)))
    system = root + "/etc/systemd/system"
    dropIns = UnitDropIns("db.service", root: root)
    for top in ["/etc", "/run"] {
      for path in ["", "/systemd", "/systemd/system"] { mkdir(root + top + path, 0o755) }
    }
    try UnitFileAccess.write("permit", to: system + "/db.service.d/50-quoin.conf")
  }

  deinit { Self.remove(root) }

  private static func remove(_ path: String) {
    guard unlink(path) != 0 else { return }
    for entry in (try? UnitFileAccess.entries(of: path)) ?? [] { remove("\(path)/\(entry)") }
    rmdir(path)
  }

  private func changes(restricting units: UnitDropIns.Restricted) throws -> Bool {
    var hasChanged = false
    try dropIns.restrict(units) { hasChanged = true }
    return hasChanged
  }

  @Test("the canonical unit and the members get the permit after an operator's drop-ins")
  func links() throws {
    let units = UnitDropIns.Restricted(canonical: ["real.service"], members: ["part.service"])
    #expect(try changes(restricting: units))
    #expect(try !changes(restricting: units))
    #expect(try dropIns.restricted() == units)
    for directory in ["/real.service.d", "/part.service.d"] {
      let last = try #require(try UnitFileAccess.entries(of: system + directory).max())
      #expect(last > "zz-override.conf")
      #expect(try UnitFileAccess.read("\(system)\(directory)/\(last)") == "permit")
    }
    try dropIns.restrict(.init())
    #expect(try UnitFileAccess.entries(of: system) == ["db.service.d"])
  }

  @Test("a link that outlasts its setup names no unit")
  func staleLink() throws {
    try dropIns.restrict(.init(canonical: ["real.service"]))
    try UnitFileAccess.remove(system + "/db.service.d/50-quoin.conf")
    #expect(try dropIns.restricted().canonical == [])
  }

  @Test("a drop-in directory that two names share causes no repeated reloads")
  func sharedDirectory() throws {
    symlink("db.service.d", system + "/real.service.d")
    #expect(try changes(restricting: .init(canonical: ["real.service"])))
    #expect(try !changes(restricting: .init(canonical: ["real.service"])))
  }

  @Test(
    "the alias of a disabled unit is found in its file",
    arguments: [
      ("db.service", ["real.service"]), ("pg@a.service", ["sql@a.service"]), ("b.service", []),
    ] as [(String, [String])])
  func aliases(alias: String, units: [String]) throws {
    let install = "[Install]\n#Alias=b.service\nAlias = "
    try UnitFileAccess.write(install + "x.service db.service\r\n", to: system + "/real.service")
    try UnitFileAccess.write(install + "pg@.service\n", to: system + "/sql@.service")
    symlink("real.service", system + "/x.service")
    #expect(try UnitAliases.units(declaring: alias, root: root) == units)
  }
}
