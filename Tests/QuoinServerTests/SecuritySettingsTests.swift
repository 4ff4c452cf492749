import Certificates
import Testing

@testable import QuoinServer

@Suite("Security settings of kvnode")
struct SecuritySettingsTests {
  private static let pair = ["--tls-certificate", "/c", "--tls-key", "/k"]
  private static let cases: [([String], [TLSModes.EnforcementLevel])] = [
    ([], [.off, .both, .on]),
    (["--tls-ask", "no"], [.off, .both, .on]),
    (["--tls-ask", "required"], [.on]),
    (["--tls-ask", "required", "--tls-clients", "on"], [.off, .both, .on]),
    (["--tls-ask", "required", "--tls-clients", "both"], []),
    (pair, [.both, .on]),
    (pair + ["--tls-clients", "off"], []),
    (pair + ["--tls-clients", "both"], [.off, .both, .on]),
    (["--tls-users", "/u"], [.both, .on]),
    (["--tls-users", "/u", "--tls-ask", "no"], []),
  ]

  @Test("are accepted only in the states of a cluster in which they take effect", arguments: cases)
  func states(flags: [String], accepted: [TLSModes.EnforcementLevel]) throws {
    let node = [
      "kvnode", "--node-id", "1", "--node-data", "/tmp/quoin/1", "--listen-client", "127.0.0.1:1",
      "--listen-peer", "127.0.0.1:2",
    ]
    let settings = try NodeConfiguration.load(node + flags, environment: [:]).security
    let found = TLSModes.EnforcementLevel.allCases.filter { state in
      let modes = settings.modes(wanted: TLSModes(clients: state, members: state))
      return (try? settings.validate(for: modes)) != nil
    }
    #expect(found == accepted)
  }
}
