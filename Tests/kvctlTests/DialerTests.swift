import Testing

@testable import ClusterAdmin
@testable import KeyValueClient

@Suite("A command's dialer")
struct DialerTests {
  private func configuration(_ dialer: Dialer) -> ClientConfiguration {
    ClientConfiguration(
      toward: [Endpoint(host: "127.0.0.1", port: 1)], deadline: .seconds(1), dialer: dialer)
  }

  @Test("Two dialers share neither TLS settings nor credentials")
  func independence() {
    let (first, second) = (Dialer(), Dialer())
    first.encrypt(ClientCertificates(ClientEncryption(authority: "first CA")))
    first.credentials.current = .token("first")
    #expect(configuration(first).endpoints[0].isSecure)
    #expect(configuration(first).effectiveCredentials == .token("first"))
    #expect(!configuration(second).endpoints[0].isSecure)
    #expect(configuration(second).effectiveCredentials == nil)
    #expect(second.settings.authority == nil)
  }

  @Test("An existing configuration follows new certificates and reloaded credentials")
  func laterChanges() {
    let dialer = Dialer()
    dialer.encrypt(ClientCertificates(ClientEncryption(authority: "old CA")))
    let existing = configuration(dialer)
    dialer.encrypt(ClientCertificates(ClientEncryption(authority: "new CA")))
    #expect(existing.encryptionSource?().authority == "new CA")
    dialer.credentials.setSource { .token("new") }
    dialer.credentials.reload()
    #expect(existing.effectiveCredentials == .token("new"))
  }
}
