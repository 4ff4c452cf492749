import Determinism
import Testing
import UnitSupervision

struct UnitGraphTests {
  private static let wrapper = "Type=oneshot|RemainAfterExit=yes|" + command("/bin/true")
  private static let database: KeyValuePairs = [
    "db.service": wrapper + #"|Wants="db@a\\x2db.service"|RequiredBy=client.service"#,
    #"db@a\x2db.service"#: "PartOf=db.service|Slice=system-db.slice|BoundBy=dump.service|Job=7"
      + "|TimeoutStartUSec=1min 30s|MainPID=5|NRestarts=2",
    "dump.service": "Type=oneshot|PropagatesStopTo=dump.timer|Job=8",
    "dump.timer": "ConsistsOf=db.service",
    "db@quoin-sample.service": "PartOf=db.service",
  ]

  private static func command(_ line: String) -> String {
    "ExecStart={ path=x ; argv[]=\(line) ; ignore_errors=no ; pid=0 }"
  }

  private func show(_ names: [String], _ units: KeyValuePairs<String, String>) -> String {
    UnitGraph.query(names).dropFirst(3).map { name in
      let text = units.first { $0.key == name }?.value ?? "LoadState=not-found"
      // "->" makes an alias.
      let id = text.hasPrefix("->") ? String(text.dropFirst(2)) : name
      let own = units.first { $0.key == id }?.value ?? text
      return "LoadState=loaded|ActiveState=active|\(own)|Id=\(id)|".replacing("|", with: "\n")
    }.joined(separator: "\n")
  }

  private func graph(
    _ units: KeyValuePairs<String, String>, former: [String] = [], canonical: [String] = []
  ) throws -> UnitGraph {
    var names = [units[0].key] + former + canonical.filter { $0 != units[0].key }
    while true {
      let graph = try #require(
        UnitGraph(names: names, output: show(names, units), former: former, canonical: canonical))
      let missing = graph.requiredNames.filter { !names.contains($0) }
      if missing.isEmpty { return graph }
      names += missing
    }
  }

  @Test func aStandbyNeedsWhatItsUnitRequires() throws {
    for (state, isRejected) in [("loaded", false), ("masked", true), ("not-found", true)] {
      let graph = try graph([
        "db.service": "Requires=disk.service sysinit.target|Wants=gone.service",
        "disk.service": "LoadState=\(state)",
      ])
      #expect(
        (graph.snapshot().obstacle?.hasPrefix("db.service cannot start") == true) == isRejected)
      #expect(graph.snapshot().rejection == nil)
    }
  }

  @Test func failedSocketsStartWithTheUnit() throws {
    let graph = try graph([
      "db.service": "TriggeredBy=a.socket b.socket c.socket", "a.socket": "ActiveState=failed",
      "b.socket": "ActiveState=inactive",
      "c.socket": "ActiveState=inactive|PartOf=db.service",
    ])
    #expect(graph.snapshot().sockets == ["a.socket"])
  }

  @Test(arguments: ["", "/etc/systemd/system/db.service.d/50-quoin-allow-mounts.conf"])
  func aMountIsAWarningUntilAccepted(dropIn: String) throws {
    let graph = try graph([
      "db.service": "ConsistsOf=data.mount|DropInPaths=\(dropIn)",
      "data.mount": "PartOf=db.service",
    ])
    #expect((graph.snapshot().warning?.contains("data.mount") == true) == dropIn.isEmpty)
  }

  @Test func membersAreFoundTransitively() throws {
    let graph = try graph(Self.database)
    let snapshot = graph.snapshot(
      jobs: " 7 x restart running\n 8 y stop waiting\n", cgroupRoot: "/c")
    #expect(snapshot.rejection == nil)
    #expect(graph.snapshot(jobs: "7 x reload running").units[1].job == nil)
    try #require(snapshot.units.map(\.name) == Self.database.dropLast().map(\.key))
    #expect(snapshot.units.map(\.isEssential) == [true, true, false, false])
    #expect(snapshot.units.map(\.job) == [nil, .start, .stop, nil])
    #expect(snapshot.units[1].cgroup == #"/c/system.slice/system-db.slice/db@a\x2db.service"#)
    #expect(snapshot.units[1].startTimeout == .seconds(90))
    #expect(graph.restrictedNames == ["db@.service"] + snapshot.units.dropFirst().map(\.name))
  }

  @Test func aTemplateThatOtherUnitsShareIsNotRestricted() throws {
    let graph = try graph([
      "a@1.service": "ConsistsOf=b@1.service", "b@1.service": "",
      "b@quoin-sample.service": "PartOf=a@quoin-sample.service",
    ])
    #expect(graph.restrictedNames == ["b@1.service"])
  }

  @Test func aRemovedMemberStaysAndADetachedOneLeaves() throws {
    let graph = try graph(["a.service": "", "c.service": ""], former: ["b.service", "c.service"])
    #expect(graph.restrictedNames == ["b.service"])
  }

  @Test(arguments: [
    (wrapper + "|Wants=b.service", "does not stop it"),
    (wrapper + "|Requires=b.service|After=b.service", "does not stop it"),
    (wrapper + "|Wants=b.target", "does not stop it"),
    (wrapper + "|Wants=absent.service", "not installed"),
    ("LoadState=masked", "masked"), ("Type=oneshot", "RemainAfterExit"),
    ("RefuseManualStop=yes", "RefuseManualStop"), ("BoundBy=quoin-kvnode.service", "would stop"),
    (command("/usr/bin/docker run --rm x"), "docker run"),
    (command("/bin/sh -c cd /x; exec docker compose up"), "docker up"),
    (command("podman run --cgroups=no-conmon x"), "podman run"),
    (command("systemctl start b"), "systemctl start"),
  ])
  func untrackableUnitsAreRejected(unit: String, cause: String) throws {
    let graph = try graph([
      "a.service": unit, "b.service": "", "b.target": "", "quoin-kvnode.service": "",
    ])
    #expect(graph.snapshot().rejection?.contains(cause) == true)
    #expect(graph.restrictedNames == [])
  }

  @Test(arguments: [
    wrapper + "|Wants=network-online.target|Requires=sysinit.target|After=sysinit.target",
    wrapper + "|Wants=b.service c.service|After=b.service|ConsistsOf=c.service",
    "Type=oneshot|RemainAfterExit=yes|Requires=b.service|" + command("exportfs -r"),
    "Wants=b.service|" + command("/usr/bin/runner --executor docker run"),
    command("podman run --cgroups=split x"), command("sh -c a\n\nb"), command("dockerd"),
  ])
  func ordinaryUnitsAreAccepted(unit: String) throws {
    #expect(
      try graph(["a.service": unit, "b.service": "", "c.service": ""]).snapshot().rejection == nil)
  }

  @Test func anAliasIsRecordedByItsCanonicalName() throws {
    let graph = try graph(["db.service": "->real.service", "real.service": ""])
    #expect(graph.canonicalNames == ["real.service"] && graph.restrictedNames == [])
  }

  @Test(
    arguments: [
      ("not-found", "loaded", nil), ("not-found", "not-found", "real.service is not installed"),
      ("error", "masked", "real.service is masked"), ("masked", "loaded", "db.service is masked"),
    ] as [(String, String, String?)])
  func aUnitIsTrackedAfterItsAliasIsGone(alias: String, unit: String, cause: String?) throws {
    let graph = try graph(
      [
        "db.service": "LoadState=\(alias)|ActiveState=inactive|ConsistsOf=part.service",
        "real.service": "LoadState=\(unit)|ControlGroup=/system.slice/real.service",
        "part.service": "PartOf=db.service",
      ], canonical: ["real.service"])
    let snapshot = graph.snapshot()
    #expect(snapshot.rejection.map { String($0.prefix { $0 != ";" }) } == cause)
    #expect(snapshot.units.compactMap(\.cgroup) == ["/system.slice/real.service"])
    #expect(graph.canonicalNames == ["real.service"])
    #expect(graph.restrictedNames.contains("part.service"))
  }

  @Test(arguments: [
    ("", true), ("ActiveState=failed|ControlGroup=/old.service", true),
    ("ActiveState=inactive|Job=3", true), ("ActiveState=inactive", false),
  ])
  func theEarlierUnitOfAnAliasStaysUntilItHasEnded(old: String, stays: Bool) throws {
    let graph = try graph(
      ["db.service": "->new.service", "new.service": "", "old.service": old],
      canonical: ["old.service"])
    let expected = ["new.service"] + (stays ? ["old.service"] : [])
    #expect(graph.snapshot().units.map(\.name) == expected && graph.canonicalNames == expected)
  }

  @Test(arguments: ["db.service", "older.service"])
  func aRenamedUnitKeepsItsCgroup(name: String) throws {
    let graph = try graph([
      "db.service": "->new.service",
      "new.service": "Names=new.service older.service|Slice=a.slice|ControlGroup=/a.slice/\(name)",
    ])
    #expect(graph.snapshot().units.map(\.cgroup) == ["/a.slice/\(name)"])
  }

  @Test func aTemplateCannotBeManaged() throws {
    let graph = try graph(["a@.service": "", "a@quoin-sample.service": ""])
    #expect(graph.snapshot().rejection?.contains("is a template") == true)
    #expect(graph.canonicalNames == [])
  }

  private static func dropIn(_ path: String) -> String {
    switch path {
    case "/permit", "/a/50-quoin.conf":
      "[Unit]\nConditionPathExists=/run/quoin-units/a.service.held"
    case "/b/50-quoin.conf", "/zzzz-main-quoin-hold-b.conf", "/50-quoin-hold-b.conf":
      "[Unit]\nConditionPathExists=/run/quoin-units/b.service.held\n"
    case "/reset", #"/my \x2d.conf"#: "[Unit]\r\n  ConditionHost = \r\nConditionHost=n1\r\n"
    case "/harmless":
      "[Unit]\n#ConditionHost=\nAssertHost=\nConditionHost=a\n[Service]\nConditionHost="
    default: ""
    }
  }

  @Test(
    arguments: [
      ("/permit /harmless", nil), ("/reset /permit", nil), ("/permit /reset /permit", nil),
      ("", "is not in effect"), ("/emptied /b/50-quoin.conf", "is not in effect"),
      ("/permit /reset", "delete its line ConditionHost="),
      (#"/permit "/my \\x2d.conf""#, #"/my \x2d.conf lets"#),
    ] as [(String, String?)], [false, true])
  func thePermitMustBeInEffect(test: (paths: String, cause: String?), isMember: Bool) throws {
    let graph = try graph([
      "a.service":
        "ConsistsOf=m.service t.service|DropInPaths=\(isMember ? "/permit" : test.paths)",
      "m.service": "DropInPaths=\(isMember ? test.paths : "/permit")", "t.service": "Transient=yes",
    ])
    let problem = graph.permitProblem(dropIns: Self.dropIn)
    #expect(test.cause.map { problem?.contains($0) == true } ?? (problem == nil))
  }

  @Test(arguments: [
    ("/b/50-quoin.conf", true), ("/zzzz-main-quoin-hold-b.conf", true),
    ("/50-quoin-hold-b.conf", false),
  ])
  func aUnitIsManagedUnderOneName(path: String, conflicts: Bool) throws {
    let graph = try graph(["a.service": "DropInPaths=/a/50-quoin.conf \(path)"])
    let conflict = graph.nameConflict(dropIns: Self.dropIn)
    #expect(conflict?.contains("same unit as b.service") == (conflicts ? true : nil))
  }

  @Test func corruptOutputNeverNamesAnotherUnitsCgroup() {
    var random = SeededRandom(seed: 70)
    let names = Self.database.map(\.key)
    let (valid, special) = (Array(show(names, Self.database).utf8), Array("\n =\"\\@.-9/;".utf8))
    var parsed = 0
    for _ in 0..<500 {
      var bytes = valid
      for _ in 0...random.below(12) {
        let byte = random.below(4) == 0 ? UInt8(random.below(256)) : special[Int(random.below(11))]
        bytes[Int(random.below(UInt64(bytes.count)))] = byte
      }
      let text = String(decoding: bytes, as: UTF8.self)
      guard let graph = UnitGraph(names: names, output: text) else { continue }
      parsed += 1
      #expect(UnitGraph.query(graph.restrictedNames).count <= 3 + names.count)
      for unit in graph.snapshot(jobs: text).units {
        #expect(unit.cgroup?.hasSuffix(unit.name) != false)
      }
    }
    #expect((100..<500).contains(parsed))
  }
}
