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
      return "LoadState=loaded|ActiveState=active|\(text)|Id=\(name)|".replacing("|", with: "\n")
    }.joined(separator: "\n")
  }

  private func graph(_ units: KeyValuePairs<String, String>, former: [String] = []) throws
    -> UnitGraph
  {
    var names = [units[0].key] + former
    while true {
      let graph = try #require(UnitGraph(names: names, output: show(names, units), former: former))
      let missing = graph.requiredNames.filter { !names.contains($0) }
      if missing.isEmpty { return graph }
      names += missing
    }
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
