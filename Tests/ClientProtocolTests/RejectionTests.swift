import ClientProtocol
import RaftTypes
import Testing

@Suite("Mapping store rejections to client errors")
struct RejectionTests {
  @Test("a repeated sequence number is reported as applied, an older one as unknown")
  func sessions() {
    #expect(ClientError(StoreRejection.responseForgotten(Revision(7))).outcome == .applied)
    #expect(ClientError(StoreRejection.staleSequence(last: 7)).outcome == .unknown)
  }

  @Test("only transient rejections are retryable")
  func retries() {
    #expect(ClientError(StoreRejection.tooManySessions(limit: 1)).retryable)
    let permanent: [StoreRejection] = [
      .compacted(oldest: Revision(3)), .futureRevision(current: Revision(3)), .duplicateKey,
      .sessionExpired, .staleSequence(last: 7), .responseForgotten(Revision(7)),
      .responseTooLong(limit: 1), .comparesTooMuch(limit: 1), .leaseNotFound(LeaseID(4)),
      .malformed,
    ]
    for rejection in permanent { #expect(!ClientError(rejection).retryable, "\(rejection)") }
  }
}
