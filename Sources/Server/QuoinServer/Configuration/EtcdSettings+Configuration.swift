import Determinism
import EtcdAPI
import NodeConfig

extension EtcdSettings {
  init(_ values: ConfigurationValues) throws(ConfigurationError) {
    self.init()
    if let text = values[.etcdRequest] {
      guard case .bytes(let bytes)? = MemoryLimit(text), Self.requestRange.contains(Int(bytes))
      else { throw .invalidValue(.etcdRequest, text, "a size from 1KiB to 8MiB, such as 4MiB") }
      requestBytes = Int(bytes)
    }
    if let text = values[.etcdProgress] {
      let duration = DurationText(text)
      guard duration.unit != nil, let length = duration.milliseconds(defaultUnit: .seconds),
        Self.progressRange.contains(UInt32(clamping: length))
      else { throw .invalidValue(.etcdProgress, text, "a duration from 100ms to 1h, such as 5s") }
      progress = UInt32(length)
    }
  }
}
