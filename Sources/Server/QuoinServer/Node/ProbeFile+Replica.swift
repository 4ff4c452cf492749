import Determinism
import Glibc
import HostProbes
import NIOCore
import Replica

extension ProbeFile {
  func probe() -> DiskProbeResult {
    do {
      return .synced(in: .microseconds(UInt64(try measure() / .microseconds(1))))
    } catch {
      guard ![ENOSPC, EDQUOT, EFBIG, EMFILE, ENFILE].contains(error.errnoCode) else {
        return .skipped
      }
      return .failed(String(cString: strerror(error.errnoCode)))
    }
  }
}
