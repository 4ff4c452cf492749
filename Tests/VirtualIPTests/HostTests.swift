import BinaryCodec
import ClientProtocol
import NetworkTypes
import Testing
import VirtualIP

@Suite("Checks and hooks of a host")
struct HostTests {
  @Test("the first result counts at once, later ones only in a row")
  func verdict() {
    var verdict = HealthVerdict(HealthCheck(.program("check")))
    let changes = "+--+--+---+-++".map { verdict.note($0 == "+" ? nil : "no") ? "x" : "." }
    #expect(changes.joined() == "x........x...x")
  }

  @Test("a hook runs once for a claim and once for its end, and never where the claim failed")
  func hooks() {
    var hold = HostHold()
    hold.ask(for: 1)
    var hooks = [hold.ended(), hold.claimed(1)]
    hold.ask(for: 2)
    hooks += [hold.claimed(1), hold.claimed(2), hold.claimed(2), hold.ended(), hold.ended()]
    #expect(hooks == [nil, nil, nil, .claim, nil, .release, nil])
  }

  @Test(
    "a check comes through the log as it was written",
    arguments: ["https://127.0.0.1:6443/livez", "http://[::1]:80/", "tcp://127.0.0.1:5432"])
  func forms(text: String) throws {
    var service = ServiceAddress(try #require(IPAddress("10.0.0.1")), name: "web", policy: .pool)
    service.check = HealthCheck(try #require(HealthCheck.Probe(text)))
    #expect(try ServiceAddress(decoding: service.encoded()[...]).check?.probe.description == text)
  }
}
