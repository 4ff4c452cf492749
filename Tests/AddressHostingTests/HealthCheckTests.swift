import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import Testing

@testable import AddressHosting

@Suite("Health checks")
struct HealthCheckTests {
  @Test("the first result sets the health; a change needs consecutive results")
  func thresholds() {
    var tracker = HealthCheckTracker(HealthCheck(.program("check")))
    let states = "+--+--+---+-++".map { tracker.record($0 == "+" ? nil : "no").state }
    #expect(states.map { $0 == .healthy ? "+" : "-" }.joined() == "+++++++++----+")
  }

  @Test("a check that keeps failing shows its latest reason")
  func presentReason() {
    var tracker = HealthCheckTracker(HealthCheck(.program("check")))
    #expect(["refused", "404"].map { tracker.record($0).remark } == ["refused", "404"])
  }

  @Test("all checks must pass, and the remark names the failed one without arguments or output")
  func several() throws {
    let host = try ScriptedHost { $0.check = HealthCheck(.process("db")) }
    host.checkResult = .some(nil)
    host.wait(.seconds(5))
    #expect(host.health?.state == .healthy)
    host.entry.service.options.extraProbes = [.program("failing", arguments: ["secret"])]
    host.update()
    #expect(host.health?.state == .failing && host.health?.output == "last line")
    #expect(host.health?.remark == "check program:failing: exit status 2")
    host.entry.service.options.extraProbes = []
    host.checkResult = nil
    host.update()
    #expect(host.health == ServiceHealth(.healthy), "the remaining check keeps its result")
  }

  @Test("with a unit, a standby runs its programs but not its process checks")
  func standby() throws {
    let host = try ScriptedHost.withUnit {
      $0.check = HealthCheck(.process("db"))
      $0.options.extraProbes = [.program("failing")]
    }
    #expect(host.checks == 0 && host.health?.state == .failing)
  }

  @Test(
    "a health check round-trips through its log encoding",
    arguments: ["https://127.0.0.1:6443/livez", "http://[::1]:80/", "tcp://127.0.0.1:5432"])
  func roundTrip(text: String) throws {
    var service = ServiceAddress(try #require(IPAddress("10.0.0.1")), name: "web", policy: .pool)
    service.check = HealthCheck(try #require(HealthCheck.Probe(text)))
    #expect(try ServiceAddress(decoding: service.encoded()[...]).check?.probe.description == text)
  }
}
