/** Logs in with OAUTHBEARER (RFC 7628) and its extensions (KIP-342). `token-sources.ts` gets the tokens. */
import type { SaslLogin } from "../connection-security.js"
import { SecuritySettingError } from "../settings.js"

export type SaslExtensions = Readonly<Record<string, string>>

export type BearerToken = string | { readonly value: string; readonly extensions?: SaslExtensions | undefined }

/** Called for each login. */
export type TokenProvider = () => BearerToken | Promise<BearerToken>

const separator = "\x01"

function extensionsText(extensions: SaslExtensions): string {
  const parts = Object.entries(extensions).map(([name, value]) => {
    if (!/^[A-Za-z]+$/.test(name) || name === "auth" || !/^[ -~\t\r\n]+$/.test(value))
      throw new SecuritySettingError(
        `SASL extension ${JSON.stringify(name)}: use a name of letters other than auth, and a value in ASCII`,
      )
    return `${name}=${value}${separator}`
  })
  return parts.join("")
}

/** `refused` is called when a broker refuses a token. Errors: SecuritySettingError. */
export function oauthLogin(provide: TokenProvider, extensions: SaslExtensions = {}, refused?: () => void): SaslLogin {
  extensionsText(extensions)
  const firstMessage = async (): Promise<Buffer> => {
    const given = await provide()
    const token = typeof given === "string" ? { value: given } : given
    if (typeof token?.value !== "string" || !/^[!-~]+$/.test(token.value.trim()))
      throw new Error("the token is empty or has characters that a token cannot have")
    const more = extensionsText({ ...extensions, ...token.extensions })
    return Buffer.from(`n,,${separator}auth=Bearer ${token.value.trim()}${separator}${more}${separator}`)
  }
  return {
    mechanism: "OAUTHBEARER",
    begin() {
      let refusal: string | undefined
      return {
        next(challenge) {
          if (challenge === undefined) return firstMessage()
          if (refusal !== undefined) throw new Error(`the broker reports ${refusal}`)
          if (challenge.length === 0) return undefined
          // The broker describes the problem. It sends its error after the client has confirmed that.
          refusal = challenge.toString()
          refused?.()
          return Buffer.from(separator)
        },
      }
    },
  }
}
