/**
 * Runs an `authenticationProvider` of kafkajs as a login of Ottla's client.
 *
 * The provider sends its messages itself, while the client asks for each one. Messages of a provider begin with their
 * length in four bytes. If the broker refuses a message, the provider's call never returns.
 */
import type { SaslLogin } from "../../core/security/connection-security.js"
import type { Logger } from "./logger.js"

export interface SaslAuthenticateArgs<ParseResult> {
  request: { encode: () => Buffer | Promise<Buffer> }
  response?: { decode: (rawResponse: Buffer) => Buffer | Promise<Buffer>; parse: (data: Buffer) => ParseResult }
}

export interface AuthenticationProviderArgs {
  host: string
  port: number
  logger: Logger
  saslAuthenticate: <ParseResult>(args: SaslAuthenticateArgs<ParseResult>) => Promise<ParseResult | undefined>
}

export interface Authenticator {
  authenticate: () => Promise<void>
}

export interface Mechanism {
  mechanism: string
  authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator
}

const lengthBytes = 4

function withLength(bytes: Buffer): Buffer {
  const length = Buffer.alloc(lengthBytes)
  length.writeInt32BE(bytes.length)
  return Buffer.concat([length, bytes])
}

export function customLogin(custom: Mechanism, parent: Logger): SaslLogin {
  const mechanism = custom.mechanism.toUpperCase()
  const logger = parent.namespace(`SaslAuthenticator-${mechanism}`)
  return {
    mechanism,
    begin({ host, port }) {
      let send: (message: Buffer) => void
      let receive: (challenge: Buffer) => void
      let completed: Promise<void>
      const saslAuthenticate: AuthenticationProviderArgs["saslAuthenticate"] = async ({ request, response }) => {
        const message = await request.encode()
        const challenge = await new Promise<Buffer>((resolve) => {
          receive = resolve
          send(message.subarray(lengthBytes))
        })
        return response?.parse(await response.decode(withLength(challenge)))
      }
      return {
        next: (challenge) =>
          new Promise((resolve, reject) => {
            send = resolve
            if (challenge !== undefined) receive(challenge)
            else completed = custom.authenticationProvider({ host, port, logger, saslAuthenticate }).authenticate()
            completed.then(() => resolve(undefined), reject)
          }),
      }
    },
  }
}
