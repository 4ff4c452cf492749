internal import BinaryCodec
internal import ClientProtocol

/// A call whose caller is being found out: it keeps what the client sends meanwhile.
final class GuardedCall: OpenCall {
  private var output: (any CallOutput)?
  private var call: (any OpenCall)?
  private var heard: [Bytes] = []
  private var hasInputEnded = false

  init(_ output: any CallOutput) { self.output = output }

  var endsOnlyWithClient: Bool { call?.endsOnlyWithClient ?? false }

  func hear(_ message: Bytes) {
    if let call { call.hear(message) } else { heard.append(message) }
  }

  func inputEnded() {
    hasInputEnded = true
    call?.inputEnded()
  }

  func stop() {
    output = nil
    call?.stop()
    call = nil
  }

  /// It is known who calls, or that nobody may.
  func go(_ begin: (any CallOutput) throws(Status) -> any OpenCall) {
    guard let output else { return }
    do throws(Status) {
      let call = try begin(output)
      self.call = call
      for message in heard { call.hear(message) }
      heard = []
      if hasInputEnded { call.inputEnded() }
    } catch {
      self.output = nil
      output.end(error)
    }
  }
}
