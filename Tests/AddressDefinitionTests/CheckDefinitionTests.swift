import AddressDefinition
import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@Suite("Definitions of health checks")
struct CheckDefinitionTests {
  private func definition(_ checks: [String]) -> ServiceAddressDefinition {
    var definition = ServiceAddressDefinition("10.0.0.1", check: checks.first)
    definition.extraChecks = Array(checks.dropFirst())
    return definition
  }

  @Test(
    "quotes group a program's arguments, and survive being stored and printed",
    arguments: [
      ("program:a  -p 80 ", ["-p", "80"]), (#"program:a '' "it's" x' 'y"#, ["", "it's", "x y"]),
      (#"program:a '$(id) | \ "' * é"#, [#"$(id) | \ ""#, "*", "é"]),
    ])
  func arguments(text: String, expected: [String]) throws {
    let service = try definition([text]).stored()
    #expect(service.probes == [.program("a", arguments: expected)])
    let decoded = try ServiceAddress(decoding: service.encoded()[...])
    #expect(try ServiceAddressDefinition(decoded).stored() == service)
  }

  @Test(
    "paths, shell syntax, repetitions and excess are rejected",
    arguments: [
      ["program:/bin/sh -c x"], ["program:../a"], ["program:'a b'"], ["program:a | b"],
      ["program:a $HOME"], ["program:a 'b"], ["program:a 'b\0'"], ["program:"], ["process:"],
      ["process:/usr/sbin/nginx"], ["process:a b"], ["process:a", "process:a"],
      ["program:a" + String(repeating: " b", count: 33)], (1...9).map { "process:p\($0)" },
      ["program:a " + String(repeating: "b", count: 1024)], ["program:a '(not shown)'"],
    ] as [[String]])
  func invalid(checks: [String]) {
    #expect(throws: DefinitionError.self) { try definition(checks).stored() }
  }

  @Test(
    "only the new forms need level 7, and a lower level is given as the reason",
    arguments: [
      (["program:a"], false), (["program:a b"], true), (["process:a"], true),
      (["program:a", "program:b"], true),
    ])
  func level(checks: [String], isNew: Bool) throws {
    let service = try definition(checks).stored()
    for operation in [ServiceAddressOperation.define(service), .redefine(service, ifVersion: nil)] {
      #expect((Command(.service(operation)).level == FeatureLevel(7)) == isNew)
    }
    let status = ClusterStatus(
      cluster: ClusterID(1, epoch: 0), term: Term(1), leader: nil, revision: Revision(1), vip: nil,
      nodes: [], canLose: 0, level: FeatureLevel(6))
    var message = ""
    do { try status.validate(service) } catch { message = error.message }
    #expect(message.contains("kvctl cluster upgrade") == isNew)
  }

  @Test("a redacted definition has no arguments or paths, and cannot be written back")
  func redaction() throws {
    let checks = ["program:a secret", "http://127.0.0.1:1/secret", "program:b secret", "process:c"]
    let shown = ServiceAddressDefinition(try definition(checks).stored().redacted { _ in true })
    #expect(!shown.json().contains("secret") && shown.check == "program:a (not shown)")
    for check in [shown.check ?? ""] + shown.extraChecks.dropLast() {
      #expect(throws: DefinitionError.self) { try definition(["process:c", check]).stored() }
    }
  }

  @Test("a process check has a start grace with a unit, wherever it is in the list")
  func startGrace() throws {
    var definition = self.definition(["program:a", "process:b"])
    definition.unit = "b"
    #expect(try definition.stored().options.startGrace == .seconds(30))
  }
}
