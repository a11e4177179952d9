/** Runs an OAuth provider on loopback. `/keys` has its JWKS, and `/token`, `/expired` and `/invalid` issue tokens. */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { exportJWK, generateKeyPair, SignJWT } from "jose"

export interface IdentityProvider {
  readonly url: string
  /** A negative lifetime gives an expired token. */
  token(lifetimeSeconds: number): Promise<string>
}

/** All tokens are for `user` and the audience `kafka`. It runs until the process ends. */
export async function startIdentityProvider(user: string): Promise<IdentityProvider> {
  const { publicKey, privateKey } = await generateKeyPair("RS256")
  const header = { alg: "RS256", kid: "first" }
  const token = (lifetimeSeconds: number) => {
    const now = Math.floor(Date.now() / 1000)
    const claims = { sub: user, aud: "kafka", iss: url, iat: now - 3600, exp: now + lifetimeSeconds }
    return new SignJWT(claims).setProtectedHeader(header).sign(privateKey)
  }
  const bodyOf = async (path: string | undefined): Promise<object> =>
    path === "/keys"
      ? { keys: [{ ...(await exportJWK(publicKey)), ...header }] }
      : { access_token: path === "/invalid" ? "invalid" : await token(path === "/expired" ? -600 : 3600) }
  const server = createServer(async (request, response) => {
    response.setHeader("content-type", "application/json").end(JSON.stringify(await bodyOf(request.url)))
  })
  await once(server.listen(0, "127.0.0.1").unref(), "listening")
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, token }
}
