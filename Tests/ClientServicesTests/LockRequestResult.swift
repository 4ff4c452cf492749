import ClientProtocol
import ClientServices
import Determinism

/// Starts a lock request and records how it ends.
final class LockRequestResult {
  let context: RequestContext
  private(set) var grant: LockAcquisition.Grant?
  private(set) var error: ClientError?

  init(
    _ acquisition: LockAcquisition, _ options: LockWaiter.Options, as caller: Caller?,
    _ services: ClientRequestDispatcher
  ) {
    context = RequestContext(services, caller: caller, timeout: .seconds(5))
    LockWaiter.acquire(acquisition, options, in: context) { [self] result in
      do throws(ClientError) { grant = try result.get() } catch { self.error = error }
      context.end()
    }
  }
}
