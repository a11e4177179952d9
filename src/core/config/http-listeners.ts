/** Parses `ottla.http.listeners`: addresses as `http://host:port` or `https://host:port`. */
export interface HttpListener {
  /** Without brackets. */
  readonly host: string
  /** 0 chooses a free port. */
  readonly port: number
  readonly hasTls?: true
}

const pattern = /^https?:\/\/(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]/\s]+)):(\d{1,5})\/?$/i
const loopback = /^(localhost|127(\.\d{1,3}){3}|::1)$/

export const isLoopbackHost = (host: string): boolean => loopback.test(host)

/** Adds a sentence to `errors` for each invalid address. */
export function resolveHttpListeners(
  texts: readonly string[],
  errors: string[],
  setting = "ottla.http.listeners",
): HttpListener[] {
  const found: HttpListener[] = []
  for (const text of texts) {
    const match = pattern.exec(text)
    const port = Number(match?.[3])
    if (match === null || port > 65535)
      errors.push(`${setting}: ${text} is not http://host:port or https://host:port, for example http://127.0.0.1:8082`)
    else found.push({ host: match[1] ?? match[2]!, port, ...(/^https/i.test(text) && { hasTls: true }) })
  }
  return found
}
