import BinaryCodec
import ClientProtocol
import NetworkTypes
import Testing
import VirtualIP

@Suite("Checks and hooks of a host")
struct HealthCheckAndHookTests {
  @Test("the first result sets the health; a change needs consecutive results")
  func thresholds() {
    var tracker = HealthCheckTracker(HealthCheck(.program("check")))
    let changes = "+--+--+---+-++".map { tracker.record($0 == "+" ? nil : "no") ? "x" : "." }
    #expect(changes.joined() == "x........x...x")
  }

  @Test("a hook runs once for a claim and once for its end, and never where the claim failed")
  func hooks() {
    var state = AddressClaimState()
    state.beginClaim(for: 1)
    var hooks = [state.ended(), state.claimed(1)]
    state.beginClaim(for: 2)
    hooks += [state.claimed(1), state.claimed(2), state.claimed(2), state.ended(), state.ended()]
    #expect(hooks == [nil, nil, nil, .claim, nil, .release, nil])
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
