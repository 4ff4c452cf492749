internal import Determinism

extension ServiceAddressController {
  func hasHandedOver(_ node: ReplicaState) -> Bool { held.isEmpty }
  func handoverTimeout(_ node: ReplicaState) -> TimeSpan { .zero }
}
