import ClientProtocol
import Testing

@testable import Replica

@Suite("The reserve at the memory limit")
struct MemoryReserveTests {
  @Test("each user gets an eighth for small writes, until the reserve is used up")
  func shares() {
    var reserve = MemoryReserve()
    func accepted(_ bytes: Int, from user: String) -> Int {
      (0..<100).count { _ in reserve.admit(bytes, for: .user(user, password: 0), reserve: 80 << 10)
      }
    }
    #expect(accepted(20 << 10, from: "large") == 0)
    #expect(
      (1...9).map { accepted(768, from: "user\($0)") } == [10, 10, 10, 10, 10, 10, 10, 10, 0])
  }
}
