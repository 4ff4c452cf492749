import Determinism
import PeerSockets
import TestTraits
import Testing

@Suite("Peer addresses and reconnect backoff", .serialized, .realTime)
struct PeerAddressTests {
  @Test(
    "host and port are read",
    arguments: [
      ("127.0.0.1:7391", "127.0.0.1", 7391), ("node-a.example:1", "node-a.example", 1),
      ("[::1]:65535", "::1", 65535), ("localhost:0", "localhost", 0),
    ])
  func valid(text: String, host: String, port: Int) {
    let address = PeerAddress(text)
    #expect(address?.host == host)
    #expect(address?.port == port)
  }

  @Test(
    "anything else is nil",
    arguments: [
      "", ":", ":80", "host", "host:", "host:x", "host:65536", "host:-1", "::1:80", "[]:1",
    ])
  func invalid(text: String) { #expect(PeerAddress(text) == nil) }

  @Test("delays double up to a cap, are jittered, and reset after success")
  func backoffDelays() {
    var random = SeededRandom(seed: 1)
    for _ in 0..<200 {
      var backOff = ExponentialBackoff(from: .milliseconds(20), to: .seconds(1))
      for bound in [20, 40, 80, 160, 320, 640, 1000, 1000] as [UInt64] {
        let delay = backOff.next(&random)
        #expect(delay >= .milliseconds(bound) / 2 && delay <= .milliseconds(bound))
      }
      backOff.reset()
      #expect(backOff.next(&random) <= .milliseconds(20))
      backOff.useMaxDelay()
      #expect(backOff.next(&random) >= .milliseconds(500))
    }
  }
}
