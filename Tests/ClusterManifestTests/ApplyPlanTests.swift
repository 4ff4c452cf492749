import AddressDefinition
import AdminSupport
import Testing

@testable import ClusterManifest

@Suite("Planning the changes")
struct ApplyPlanTests {
  private let site = """
    addresses:
    - {address: 10.0.0.1, balancers: [{port: 80, backends: [10.1.0.1:80=3, 10.1.0.2:80]}]}
    - {address: 10.0.0.2, unit: db, group: [10.0.0.3]}
    roles: [{name: web, permissions: [{prefix: a, access: readwrite}]}, {name: root}]
    users: [{name: ann, roles: [root, web]}, {name: bob, roles: [web]}, {name: root, roles: [root]}]
    """

  @Test("only --prune removes entries, and only from the sections in the file")
  func pruning() throws {
    var cluster = try StoredCluster(site)
    let file = "{addresses: [{address: 10.0.0.1}], users: [{name: ann, roles: [root, web]}]}"
    #expect(try cluster.apply(file) == [])
    #expect(try cluster.plan(file).unpruned.count == 3)
    #expect(try cluster.plan("roles: []", prunes: true).steps.map(\.summary) == ["remove role web"])
    #expect(cluster.errors("users:\n- name: an", prunes: true).contains("truncated"))
    #expect(
      try cluster.apply(file, prunes: true) == [
        "remove address 10.0.0.2", "change address 10.0.0.1", "remove user bob",
      ])
  }

  @Test("a listed role or user has exactly what the file lists", arguments: [nil, "ann"])
  func exactAccess(caller: String?) throws {
    var cluster = try StoredCluster(site)
    cluster.state.caller = caller
    #expect(
      try cluster.apply("roles: [{name: web, permissions: [{prefix: a/b, access: read}]}]")
        == ["change role web: permit read on prefix a/b", "change role web: forbid prefix a"])
    #expect(try cluster.apply("users: [{name: bob}]") == ["change user bob: revoke web"])
  }

  @Test(
    "the caller and root keep their users and the role root",
    arguments: [
      "{roles: [], users: []}", "users: [{name: ann, roles: [web]}, {name: root}]",
    ])
  func ownAccess(file: String) throws {
    var cluster = try StoredCluster(site)
    cluster.state.caller = "ann"
    #expect(try cluster.apply(file, prunes: true) == ["remove user bob"])
  }

  @Test("a quota's preview shows each changed field, and a limit below the current use")
  func quotas() throws {
    var cluster = try StoredCluster("quotas: [{prefix: a/, size: 1GiB, keys: 5, warn_only: true}]")
    #expect(try cluster.plan(cluster.dump).steps.isEmpty)
    let plan = try cluster.plan("quotas: [{prefix: a/, size: 1B, keys: 5}]")
    #expect(
      plan.steps.flatMap(\.lines)
        == ["change quota 'a/'", "  - size: 1GiB", "  + size: 1 B", "  - warn_only: true"])
    #expect(try StoredCluster("quotas: [{prefix: '', size: 1B}]").dump.contains("1B"))
    #expect(plan.notes == ["the new quota of 'a/' is used up already"])
    #expect(cluster.errors("quotas: [{prefix: a/}]").contains("needs size, keys or both"))
    #expect(try cluster.apply("quotas: []") == [])
    #expect(try cluster.apply("quotas: []", prunes: true) == ["remove quota 'a/'"])
  }

  @Test("grants precede revocations, except those that end the caller's login")
  func accessOrder() throws {
    var cluster = try StoredCluster(site)
    cluster.state.caller = "ann"
    let file = "{roles: [{name: x}], users: [{name: ann, roles: [x]}, {name: bob, roles: [x]}]}"
    #expect(
      try cluster.apply(file, prunes: true) == [
        "add role x", "change user bob: grant x", "change user bob: revoke web",
        "change user ann: grant x", "change user ann: revoke web",
      ])
  }

  @Test("a restricted user neither dumps nor compares roles and users")
  func restricted() throws {
    var cluster = try StoredCluster(site)
    cluster.state.caller = "bob"
    #expect(cluster.errors(site).contains("needs the role root"))
    #expect(try cluster.plan(cluster.dump).steps.isEmpty && !cluster.dump.contains("users"))
    let complete = cluster.dump
    cluster.state.addresses[0].check = "http://127.0.0.1:80/(not shown)"
    #expect(cluster.errors(complete).contains("redacted addresses needs the role root"))
    cluster.state.caller = nil
    #expect(cluster.errors(cluster.dump).contains("check is redacted"))
  }

  @Test("a drain is not dumped, and outlasts a new weight")
  func drains() throws {
    var cluster = try StoredCluster(site)
    let dump = cluster.dump
    cluster.state.addresses[0].drain("10.1.0.1:80")
    #expect(cluster.dump == dump)
    #expect(try cluster.apply(site, prunes: true) == [])
    try cluster.apply(site.replacing("=3", with: "=5"))
    #expect(cluster.state.addresses[0].balancers[0].drained == ["10.1.0.1:80=5"])
    try cluster.apply(site.replacing("10.1.0.1:80=3, ", with: ""))
    #expect(cluster.state.addresses[0].balancers[0].backends == ["10.1.0.2:80"])
  }

  @Test("a configured weight of 0 is no drain")
  func weightZero() throws {
    let cluster = try StoredCluster(site.replacing("=3", with: "=0"))
    #expect(try cluster.plan(site).steps.count == 1)
  }

  @Test("a concurrent drain is kept, and another concurrent change stops the run")
  func concurrency() throws {
    let old = try StoredCluster(site).state.addresses[0]
    var (new, drained, changed) = (old, old, old)
    (new.name, changed.apart) = ("web", "db")
    drained.drain("10.1.0.1:80")
    try PlanExecutor.update(&drained, from: old, to: new)
    #expect(drained.name == "web" && drained.balancers[0].drained == ["10.1.0.1:80=3"])
    #expect(throws: CommandFailure.self) { try PlanExecutor.update(&changed, from: old, to: new) }
  }

  @Test("an address leaves one group before it joins another")
  func groups() throws {
    func file(_ first: Int, _ second: Int) -> String {
      "addresses: [{address: 10.0.0.1, group: [10.0.0.\(first)]}, "
        + "{address: 10.0.0.2, source: 10.0.0.\(second)}]"
    }
    var cluster = try StoredCluster(file(3, 4))
    #expect(try cluster.apply(file(4, 5)).map(\.last) == ["2", "1"])
    #expect(try cluster.apply(file(5, 4)).map(\.last) == ["2", "1", "2"])
    #expect(try cluster.dump == StoredCluster(file(5, 4)).dump)
  }

  @Test("what the cluster would reject fails the plan")
  func rejections() throws {
    let cluster = try StoredCluster(site)
    #expect(cluster.errors(site.replacing("db", with: "pg")).contains("line 3: the unit"))
    let taken = "addresses: [{address: 10.0.0.3, unit: db}]"
    #expect(cluster.errors(taken).contains("belongs to the address 10.0.0.2"))
    #expect(try cluster.plan(taken, prunes: true).awaitsRemovals)
  }
}
