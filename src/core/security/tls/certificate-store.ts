/**
 * Holds the current key and certificates of a listener, and replaces them when their files or settings change.
 *
 * It compares the content of the files, because times and sizes can stay the same, and symbolic links can change.
 * Material that cannot be used is logged once, and the previous material stays. Open connections are not affected.
 */
import { X509Certificate } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import type { Env, Timer } from "../../env/env.js"
import type { TlsContext, TlsMaterial } from "../../env/tls.js"
import { SecuritySettingError, type Settings } from "../settings.js"
import { distinguishedName } from "./distinguished-name.js"
import { materialOf, readTlsSources, type TlsSources } from "./material.js"
import { authorityValidity, type Validity, validityOf } from "./validity.js"

export const checkIntervalMs = 1000
const warningIntervalMs = 86_400_000

type StoreEnv = Pick<Env, "clock" | "disk" | "log" | "timers" | "tls">

export interface CertificateStoreOptions {
  /** For messages. */
  readonly name: string
  /** True for a server. */
  readonly needsKey: boolean
}

interface Loaded {
  readonly context: TlsContext
  readonly material: TlsMaterial
  readonly own: X509Certificate | undefined
  readonly validity: Validity | undefined
  readonly authorityValidity: Validity | undefined
}

export class CertificateStore {
  readonly #env: StoreEnv
  readonly #settings: Settings
  readonly #options: CertificateStoreOptions
  readonly #observers: (() => void)[] = []
  #current!: Loaded
  /** The last sources that were read. They are not parsed again, because PKCS12 takes many milliseconds. */
  #last: { readonly sources: TlsSources; readonly loaded: Promise<Loaded> } | undefined
  #problem: string | undefined
  #warnedMs = Number.NEGATIVE_INFINITY
  #reloading: Promise<void> = Promise.resolve()
  #timer: Timer | undefined
  #isClosed = false

  private constructor(env: StoreEnv, settings: Settings, options: CertificateStoreOptions) {
    this.#env = env
    this.#settings = settings
    this.#options = options
  }

  /** Errors: `SecuritySettingError`. */
  static async open(env: StoreEnv, settings: Settings, options: CertificateStoreOptions): Promise<CertificateStore> {
    const store = new CertificateStore(env, settings, options)
    store.#current = await store.#read().catch((error: Error) => {
      throw new SecuritySettingError(`${options.name}: ${error.message}`)
    })
    store.#watch()
    return store
  }

  get context(): TlsContext {
    return this.#current.context
  }

  get material(): TlsMaterial {
    return this.#current.material
  }

  /** The own certificate in DER format. */
  get certificate(): Buffer | undefined {
    return this.#current.own?.raw
  }

  get expiresMs(): number | undefined {
    return this.validity?.endMs
  }

  get validity(): Validity | undefined {
    return this.#current.validity
  }

  get authorityValidity(): Validity | undefined {
    return this.#current.authorityValidity
  }

  onChange(run: () => void): void {
    this.#observers.push(run)
  }

  /** Reads files and settings now. It logs problems and does not reject. `isStart`: the subject may change. */
  reload(isStart = false): Promise<void> {
    this.#reloading = this.#reloading
      .then(async () => this.#use(await this.#read(), isStart))
      .catch(({ message }: Error) => {
        if (message !== this.#problem && !this.#isClosed)
          this.#env.log.log("warn", "cannot use the new TLS files or settings; the previous ones stay in use", {
            name: this.#options.name,
            reason: message,
          })
        this.#problem = message
      })
    return this.#reloading
  }

  /** Why `reload` would refuse these settings. */
  async problemWith(settings: Settings): Promise<string | undefined> {
    try {
      this.#checkRenewal(await this.#load(await readTlsSources(this.#env.disk, settings)))
      return undefined
    } catch (error) {
      return (error as Error).message
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #watch(): void {
    if (this.#isClosed) return
    this.#warnOfExpiry()
    this.#timer = this.#env.timers.after(checkIntervalMs, () => void this.reload().then(() => this.#watch()))
  }

  async #read(): Promise<Loaded> {
    const sources = await readTlsSources(this.#env.disk, this.#settings)
    if (this.#last === undefined || !isDeepStrictEqual(sources, this.#last.sources))
      this.#last = { sources, loaded: this.#load(sources) }
    return this.#last.loaded
  }

  async #load(sources: TlsSources): Promise<Loaded> {
    const { tls } = this.#env
    if (tls === undefined) throw new Error("TLS is not available in a simulation")
    if (this.#options.needsKey && sources.key === undefined)
      throw new Error("TLS needs a key and a certificate: set ssl.keystore.location, or run `ottla security init`")
    const material = await materialOf(sources)
    const own = material.cert === undefined ? undefined : new X509Certificate(material.cert)
    const context = await tls.context(material, this.#options.needsKey)
    return {
      context,
      material,
      own,
      validity: own && validityOf(own),
      authorityValidity: own && authorityValidity(own, material),
    }
  }

  #use(next: Loaded, isStart: boolean): void {
    if (next !== this.#current && !this.#isClosed) {
      if (!isStart) this.#checkRenewal(next)
      this.#current = next
      this.#warnedMs = Number.NEGATIVE_INFINITY
      this.#env.log.log("info", "the new TLS files or settings are in use", this.#fields())
      for (const run of this.#observers) run()
    }
    this.#problem = undefined
  }

  /** The subject is the principal of the node, and clients depend on the host names. */
  #checkRenewal({ own: next }: Loaded): void {
    const old = this.#current.own
    if (old === undefined || next === undefined || old.raw.equals(next.raw)) return
    const nowMs = this.#env.clock.wallMs()
    if (Date.parse(next.validTo) < nowMs) throw new Error(`the certificate has expired on ${next.validTo}`)
    if (Date.parse(next.validFrom) > nowMs) throw new Error(`the certificate is not valid before ${next.validFrom}`)
    const needs = (setting: string, change: string): void => {
      if (this.#settings(setting)?.toLowerCase() !== "true")
        throw new Error(`${change}; this needs a restart or ${setting}=true`)
    }
    const [before, after] = [old, next].map(({ raw }) => distinguishedName(raw))
    if (before !== after) needs("ssl.allow.dn.changes", `the subject changes from ${before} to ${after}`)
    const hosts = (certificate: X509Certificate): string[] => certificate.subjectAltName?.split(", ") ?? []
    const lost = hosts(old).filter((host) => !hosts(next).includes(host))
    if (lost.length > 0) needs("ssl.allow.san.changes", `the certificate is no longer for ${lost.join(", ")}`)
  }

  #warnOfExpiry(): void {
    const nowMs = this.#env.clock.wallMs()
    if (this.validity === undefined) return
    const { endMs, warnsMs } = this.validity
    const hasJustExpired = this.#warnedMs <= endMs && endMs < nowMs
    if (nowMs - this.#warnedMs < warningIntervalMs && !hasJustExpired) return
    if (nowMs < warnsMs) return
    this.#warnedMs = nowMs
    if (endMs < nowMs) this.#env.log.log("error", "the TLS certificate has expired; renew it", this.#fields())
    else this.#env.log.log("warn", "the TLS certificate expires soon; renew it", this.#fields())
  }

  #fields(): Record<string, unknown> {
    const { expiresMs } = this
    return { name: this.#options.name, ...(expiresMs !== undefined && { expires: new Date(expiresMs).toISOString() }) }
  }
}
