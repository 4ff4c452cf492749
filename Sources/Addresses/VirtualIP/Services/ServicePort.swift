package import ClientProtocol

/// The port through which a host takes part in the service addresses: guards, checks and programs,
/// or a simulated segment. What happens comes back as `ServiceEvent`s.
package protocol ServicePort: AnyObject {
  /// These are the addresses there are now: their health is wanted.
  func follow(_ entries: [ServiceEntry])
  func perform(_ deed: ServiceDeed)
}
