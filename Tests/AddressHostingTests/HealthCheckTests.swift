import BinaryCodec
import ClientProtocol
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

  @Test(
    "a health check round-trips through its log encoding",
    arguments: ["https://127.0.0.1:6443/livez", "http://[::1]:80/", "tcp://127.0.0.1:5432"])
  func roundTrip(text: String) throws {
    var service = ServiceAddress(try #require(IPAddress("10.0.0.1")), name: "web", policy: .pool)
    service.check = HealthCheck(try #require(HealthCheck.Probe(text)))
    #expect(try ServiceAddress(decoding: service.encoded()[...]).check?.probe.description == text)
  }
}
