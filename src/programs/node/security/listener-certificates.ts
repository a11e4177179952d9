/** Opens the keys and certificates of listeners, once for each listener. The code for TLS is loaded on first use. */
import { listenerSetting, type SecurityConfig } from "../../../core/config/security.js"
import type { Env } from "../../../core/env/env.js"
import type { CertificateStore } from "../../../core/security/tls/certificate-store.js"
import type { Settings } from "../../../core/security/settings.js"

export class ListenerCertificates {
  readonly stores = new Map<string, CertificateStore>()

  constructor(
    private readonly env: Env,
    private readonly config: SecurityConfig,
    /** Returns a setting that was changed while the node runs. */
    readonly changed: (name: string) => string | undefined = () => undefined,
  ) {}

  /** Errors: SecuritySettingError. */
  async open(listenerName: string): Promise<CertificateStore> {
    const { CertificateStore } = await import("../../../core/security/tls/certificate-store.js")
    const store =
      this.stores.get(listenerName) ??
      (await CertificateStore.open(this.env, this.#settings(listenerName), {
        name: `listener ${listenerName}`,
        needsKey: this.config.listeners.has(listenerName),
      }))
    this.stores.set(listenerName, store)
    return store
  }

  /** Applies the changed settings in the metadata, before the listeners open. */
  async onMetadataLoaded(): Promise<void> {
    for (const store of this.stores.values()) await store.reload(true)
  }

  /** Why a listener could not use these changes of settings. Null removes a changed setting. */
  async problemWith(changes: ReadonlyMap<string, string | null>): Promise<string | undefined> {
    for (const [listenerName, store] of this.stores) {
      const prefix = listenerSetting(listenerName, undefined, "")
      if (![...changes.keys()].some((name) => name.startsWith(`${prefix}ssl.`))) continue
      const problem = await store.problemWith(this.#settings(listenerName, changes))
      if (problem !== undefined) return `listener ${listenerName}: ${problem}`
    }
    return undefined
  }

  #settings(listenerName: string, changes?: ReadonlyMap<string, string | null>): Settings {
    const configured = this.config.settingsOf(listenerName)
    return (name) => {
      const full = listenerSetting(listenerName, undefined, name)
      return (changes?.has(full) ? changes.get(full) : this.changed(full))?.trim() ?? configured(name)
    }
  }

  close(): void {
    for (const store of this.stores.values()) store.close()
  }
}
