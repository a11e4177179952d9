/**
 * Parses `ottla.http.allowed.hosts` and `ottla.http.allowed.origins`, and compares the headers of requests with them.
 *
 * `*.example.com` stands for all names below example.com. `*` alone is refused: every site that a user opens could use
 * the API, with the user's network access and with the password that the browser has saved.
 */
export interface HttpAllowed {
  /** In lower case, without a port. */
  readonly hosts: readonly string[]
  /** As browsers write them in the header Origin. */
  readonly origins: readonly string[]
}

export const nothingAllowed: HttpAllowed = { hosts: [], origins: [] }

const hostPattern = /^(?:[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63}){0,15}|\[[0-9a-f:.]{2,45}\])$/
const originPattern = /^(https?):\/\/(.+?)(?::([1-9]\d{0,4}))?$/
const defaultPorts: Readonly<Record<string, string>> = { http: "80", https: "443" }
const portMax = 65535

/** A wildcard needs a domain, so that it cannot stand for all names of `com`. */
const isHostEntry = (text: string): boolean => hostPattern.test(text.replace(/^\*\.(?=localhost$|[^.]+\..*[a-z])/, ""))

/** The name in a header Host, without its port. Undefined: it is malformed. */
export function hostNameOf(header: string): string | undefined {
  const name = header.replace(/:\d{1,5}$/, "").toLowerCase()
  return hostPattern.test(name) ? name : undefined
}

/** Undefined: the text is not `http(s)://host[:port]`. */
function originEntryOf(text: string): string | undefined {
  const [, scheme, host, port] = originPattern.exec(text.toLowerCase().replace(/\/$/, "")) ?? []
  if (host === undefined || !isHostEntry(host) || Number(port) > portMax) return undefined
  return `${scheme}://${host}${port === undefined || port === defaultPorts[scheme!] ? "" : `:${port}`}`
}

/** Whether a header Origin names a web site. Files and sandboxed frames send `null`. */
export const isWebOrigin = (header: string): boolean => !header.includes("*") && originEntryOf(header) === header

/** Adds a sentence to `errors` for each invalid value. */
export function resolveHttpAllowed(
  hosts: readonly string[],
  origins: readonly string[],
  errors: string[],
): HttpAllowed {
  const refuse = (setting: string, reason: string): [] => {
    errors.push(`${setting}: ${reason}`)
    return []
  }
  return {
    hosts: hosts.flatMap((text) =>
      isHostEntry(text.toLowerCase())
        ? text.toLowerCase()
        : refuse(
            "ottla.http.allowed.hosts",
            text === "*"
              ? "* would let every web site use the API by DNS rebinding; list the names, for example kafka.example.com or *.example.com"
              : `${text} is not a host name without scheme and port, for example kafka.example.com or *.example.com`,
          ),
    ),
    origins: origins.flatMap(
      (text) =>
        originEntryOf(text) ??
        refuse(
          "ottla.http.allowed.origins",
          text === "*"
            ? "* would let every web site use the API with the rights of its visitors; list the origins, for example https://app.example.com or https://*.example.com"
            : `${text} is not http://host or https://host with an optional port and without a path, for example https://app.example.com:8443 or https://*.example.com`,
        ),
    ),
  }
}

/** `value` must be well-formed. */
const isListed = (entries: readonly string[], value: string): boolean =>
  entries.some((entry) => {
    const [start, end] = entry.split("*")
    return end === undefined ? value === entry : value.startsWith(start!) && value.endsWith(end)
  })

export function isAllowedHost({ hosts }: HttpAllowed, header: string): boolean {
  const name = hostNameOf(header)
  return name !== undefined && isListed(hosts, name)
}

export const isAllowedOrigin = ({ origins }: HttpAllowed, header: string): boolean =>
  isWebOrigin(header) && isListed(origins, header)
