import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient

@Suite("Typed causes of client errors")
struct ErrorCauseTests {
  private let endpoint = Endpoint(host: "certificate-TLS.example", port: 1)

  @Test("A printed error shows only the public properties")
  func printed() {
    let error = ClientError(.timeout, "x", outcome: .unknown, retryable: true, cause: .tlsProtocol)
    #expect("\(error)".hasPrefix("ClientError(code: ") && !"\(error)".contains("cause"))
  }

  @Test(
    "A released server's error is classified when it is decoded",
    arguments: [
      ("bad_request", "this port speaks TLS, not plain HTTP: use https://", .tlsRequired),
      ("overloaded", "too many Idempotency-Keys", .idempotencyKey),
      ("settled", "this Idempotency-Key was already marked as not applied", nil),
      ("not_found", "there is no such path; see /", .unknownRoute),
      ("not_found", "no key 'speaks TLS'", nil),
      ("timeout", "cannot verify the credentials: timed out", .credentialsUnverified),
      ("stopping", "cannot verify the credentials: node 1 is superseded by recovery", .superseded),
    ] as [(String, String, ClientError.Cause?)])
  func decoding(code: String, message: String, cause: ClientError.Cause?) throws {
    let body = #"{"error":{"code":"\#(code)","message":"\#(message)"}}"#
    let error = try #require(ErrorReplyParser.read(Array(body.utf8)))
    #expect(error.cause == cause)
  }

  @Test("The cause affects neither equality nor the peer format, and survives forwarding")
  func forwarding() throws {
    let error = ClientError.superseded(NodeID(1), warning: StatusPhrase.superseded)
    let plain = ClientError(error.code, error.message, outcome: .notApplied, retryable: true)
    #expect(error.isSuperseded && !plain.isSuperseded)
    #expect(Set([error, plain]).count == 1)
    #expect(error.encoded() == plain.encoded())
    #expect(try ClientError(decoding: error.encoded()[...]).isSuperseded)
  }

  @Test("The field of the JSON decides the cause, whatever the message says")
  func field() throws {
    let body = #"{"error":{"code":"not_found","message":"no such path","cause":"superseded"}}"#
    #expect(try #require(ErrorReplyParser.read(Array(body.utf8))).cause == .superseded)
  }
  @Test("A TLS failure keeps its cause in the operation's result, and counts as a response")
  func tlsFailures() {
    let failures: [HTTPTransportError] = [
      .tlsRejected("x"), .notSent("x", cause: .tlsRejected), .lost("x", cause: .tlsProtocol),
    ]
    for failure in failures {
      for effect in [RequestRetryPolicy.read, .write(ifUnknown: .fail)] {
        let error = effect.finalError(RequestAttemptError(failure, at: endpoint), isUnknown: true)
        #expect(error.cause == failure.cause && !error.isNoResponse)
      }
    }
  }

  @Test("Words in a host name do not turn a timeout into a TLS failure")
  func hostName() {
    #expect(RequestAttemptError(.timedOut, at: endpoint).error.isNoResponse)
  }
}
