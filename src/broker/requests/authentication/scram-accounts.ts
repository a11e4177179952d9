/**
 * Finds the SCRAM credential of a user or a delegation token in the metadata.
 *
 * An unknown name gets a made-up credential. Like a real one, its salt is the same in each attempt, on each node and
 * after a restart, and a stranger cannot compute it.
 */
import type { Clock } from "../../../core/env/env.js"
import { credentialKey, type MetadataImage } from "../../metadata/image.js"
import { type DelegationToken, isExpired, type TokenSecrets } from "../../metadata/token-secrets.js"
import { splitPrincipal } from "../../../core/security/identity.js"
import type { ScramUser } from "../../../core/security/sasl/scram-argument.js"
import type { FindScramAccount, ScramAccount } from "../../../core/security/sasl/scram-server.js"
import {
  hmac,
  iterationsMin,
  saltOf,
  type ScramCredential,
  scramCredential,
  type ScramMechanism,
} from "../../../core/security/sasl/scram.js"

export class ScramAccounts {
  /** The user with the first name. Made-up credentials have its iterations, and their salts depend on its key. */
  #model: ScramUser | undefined
  #modelOf: MetadataImage["credentials"] | undefined
  readonly #ofTokens = new WeakMap<DelegationToken, ScramCredential>()

  constructor(
    private readonly mechanism: ScramMechanism,
    private readonly image: () => MetadataImage,
    private readonly secrets: TokenSecrets | undefined,
    private readonly clock: Clock,
  ) {}

  readonly find: FindScramAccount = (name, isToken) => {
    // Also for known names, so that both take the same time. A token and a user with one name have different salts.
    const madeUp = this.#madeUp(`${isToken}:${name}`)
    return isToken ? this.#token(name, madeUp) : this.#user(name, madeUp)
  }

  #user(user: string, madeUp: ScramCredential): ScramAccount {
    const stored = () => this.image().credentials.get(credentialKey(this.mechanism.code, user))
    const credential = stored()
    if (credential === undefined) return { credential: madeUp, login: `unknown user for ${this.mechanism.name}` }
    // A user who is deleted and at once created again has another account. So has each user after a snapshot is loaded,
    // but then with the same key.
    const isRevoked = () => {
      const now = stored()
      return now === undefined || (now.account !== credential.account && !now.storedKey.equals(credential.storedKey))
    }
    return { credential, login: { user, isRevoked } }
  }

  #token(id: string, madeUp: ScramCredential): ScramAccount {
    const token = this.image().tokens.get(id)
    if (token === undefined || this.secrets === undefined)
      return { credential: madeUp, login: "unknown delegation token" }
    const isRevoked = () => {
      const current = this.image().tokens.get(id)
      return current === undefined || isExpired(current, this.clock.wallMs())
    }
    if (isRevoked()) return { credential: madeUp, login: "the delegation token has expired" }
    const credential =
      this.#ofTokens.get(token) ??
      scramCredential(this.mechanism, this.secrets.of(id).toString("base64"), madeUp.salt, madeUp.iterations)
    this.#ofTokens.set(token, credential)
    const user = splitPrincipal(token.owner).name
    return { credential, login: { user, hasToken: true, expiresMs: token.expirationTimestamp, isRevoked } }
  }

  #madeUp(name: string): ScramCredential {
    const { credentials } = this.image()
    if (credentials !== this.#modelOf) {
      this.#modelOf = credentials
      this.#model = undefined
      for (const user of credentials.values())
        if (user.mechanism === this.mechanism.code && (this.#model === undefined || user.name < this.#model.name))
          this.#model = user
    }
    const key = hmac(this.mechanism, this.#model?.serverKey ?? Buffer.alloc(1), name)
    return { salt: saltOf(key), iterations: this.#model?.iterations ?? iterationsMin, storedKey: key, serverKey: key }
  }
}
