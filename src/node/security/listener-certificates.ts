/** Opens the keys and certificates of listeners, once for each listener. The code for TLS is loaded on first use. */
import { listenerSetting, type SecurityConfig } from "../../config/security.js"
import type { Env } from "../../env/env.js"
import type { CertificateStore } from "../../security/tls/certificate-store.js"

export class ListenerCertificates {
  readonly stores = new Map<string, CertificateStore>()

  constructor(
    private readonly env: Env,
    private readonly config: SecurityConfig,
    /** Returns a setting that was changed while the node runs. */
    private readonly changed: (name: string) => string | undefined = () => undefined,
  ) {}

  /** Errors: SecuritySettingError. */
  async open(listenerName: string): Promise<CertificateStore> {
    const { CertificateStore } = await import("../../security/tls/certificate-store.js")
    const configured = this.config.settingsOf(listenerName)
    const store =
      this.stores.get(listenerName) ??
      (await CertificateStore.open(
        this.env,
        (name) => this.changed(listenerSetting(listenerName, undefined, name)) ?? configured(name),
        { name: `listener ${listenerName}`, needsKey: this.config.listeners.has(listenerName) },
      ))
    this.stores.set(listenerName, store)
    return store
  }

  close(): void {
    for (const store of this.stores.values()) store.close()
  }
}
