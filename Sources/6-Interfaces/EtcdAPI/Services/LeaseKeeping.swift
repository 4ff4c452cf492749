internal import BinaryCodec
internal import ClientProtocol

/// A client that keeps leases alive: an answer for each message, in their order.
final class LeaseKeeping: OpenCall {
  let endsOnlyWithClient = true
  private let questions: Questions
  private var output: (any CallOutput)?
  private var waiting: [LeaseID] = []
  private var isAsking = false
  private var hasInput = true

  init(_ questions: Questions, _ output: any CallOutput) {
    self.questions = questions
    self.output = output
  }

  func hear(_ message: Bytes) {
    do throws(Status) {
      guard waiting.count < Limits.streams else { throw .tooManyRequests }
      waiting.append(try LeaseRequest(message).lease)
      goOn()
    } catch {
      end(error)
    }
  }

  func inputEnded() {
    hasInput = false
    goOn()
  }

  func stop() {
    output = nil
    waiting = []
  }

  private func end(_ status: Status) {
    let output = output
    stop()
    output?.end(status)
  }

  private func goOn() {
    guard !isAsking, let output else { return }
    guard !waiting.isEmpty else {
      if !hasInput { end(.ok) }
      return
    }
    isAsking = true
    // What has gathered meanwhile is renewed by one entry of the log.
    let leases = waiting
    waiting = []
    questions.write(Command(.lease(.renew(leases)))) { result in
      self.isAsking = false
      switch result {
      case .failure(let status): self.end(status)
      case .success((let result, let header)):
        guard case .renewed(let times) = result.outcome else { return }
        for (lease, time) in zip(leases, times) {
          var writer = FieldWriter()
          writer.write(header)
          writer.write(2, lease.number)
          writer.write(3, time / 1000)
          output.send(writer.bytes)
        }
        self.goOn()
      }
    }
  }
}
