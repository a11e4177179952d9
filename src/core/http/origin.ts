/**
 * Refuses requests that a web page of another site sends through a user's browser.
 *
 * Refused are requests of another origin and requests with a foreign host name (DNS rebinding), unless the settings
 * allow them, and ambiguous paths. A link on another site may open a path if reading it changes nothing.
 */
import { type HttpAllowed, hostNameOf, isAllowedHost, isAllowedOrigin, isWebOrigin } from "../config/http-allowed.js"
import { Problem } from "./problem.js"

const loopbackNames = new Set(["localhost", "127.0.0.1", "[::1]"])

/** Names that always mean this machine. */
export const isNameOfThisMachine = (host: string): boolean => loopbackNames.has(host.replace(/:\d+$/, "").toLowerCase())

export interface OriginRules {
  /** Only this machine can reach the listener. */
  readonly isOnLoopback: boolean
  readonly allowed: HttpAllowed
  /** For messages, if `allowed` does not come from the settings of a broker or a gateway. */
  readonly settingNames?: { readonly hosts: string; readonly origins: string }
}

const ipAddress = /^(?:[\d.]+|\[[\da-f:.]+\])(?::\d+)?$/i

/** The names of a listener for other machines are unknown until they are listed. Probes send its IP address. */
export const acceptsHost = ({ isOnLoopback, allowed }: OriginRules, host: string): boolean =>
  isNameOfThisMachine(host) ||
  (!isOnLoopback && (allowed.hosts.length === 0 || ipAddress.test(host))) ||
  isAllowedHost(allowed, host)

const refused = (field: string, detail: string, remedy: string, status = 403): Problem =>
  new Problem({ status, slug: "refused-origin", title: "The request is refused", field, detail, remedy })

function foreignHost(host: string, setting: string | undefined): Problem {
  const name = hostNameOf(host)
  const remedy =
    name === undefined
      ? `use localhost, 127.0.0.1 or a name in ${setting ?? "ottla.http.allowed.hosts"}`
      : `if the name is yours, add ${name} to ${setting ?? "ottla.http.allowed.hosts (ottla gateway or console: --allowed-hosts)"}; otherwise use localhost or 127.0.0.1`
  return refused("header Host", `${host} is not an allowed name of this server`, remedy)
}

function foreignOrigin(origin: string, setting: string | undefined): Problem {
  const remedy = isWebOrigin(origin)
    ? `if the page is yours, add ${origin} to ${setting ?? "ottla.http.allowed.origins (ottla gateway or console: --allowed-origins)"}`
    : `serve the page by HTTP or HTTPS from an origin in ${setting ?? "ottla.http.allowed.origins"}`
  return refused("header Origin", `pages of ${origin} must not use this API`, remedy)
}

/**
 * Returns the one form of a path that the router and all checks use. Only letters, digits and `-._~` are decoded, so an
 * encoded separator stays a part of a name. Errors: Problem 400.
 */
export function routedPath(path: string): string {
  if (path.includes("//")) throw refused("path", "the path has an empty part", "write a slash in a name as %2F", 400)
  return path.replace(/%([\da-f]{2})?/gi, (_, code: string = "25") => {
    const character = String.fromCharCode(Number.parseInt(code, 16))
    return /[\w.~-]/.test(character) ? character : `%${code}`
  })
}

/** Errors: Problem 403. `isPage`: a GET of the path shows something and changes nothing. */
export function checkOrigin(request: Request, rules: OriginRules, isPage: () => boolean): void {
  const { headers } = request
  const host = headers.get("host")
  if (host !== null && !acceptsHost(rules, host)) throw foreignHost(host, rules.settingNames?.hosts)
  const origin = headers.get("origin")
  if (origin !== null && isAllowedOrigin(rules.allowed, origin)) return
  if (origin !== null && origin !== `http://${host}` && origin !== `https://${host}`)
    throw foreignOrigin(origin, rules.settingNames?.origins)
  const site = headers.get("sec-fetch-site")
  if ((site === "cross-site" || site === "same-site") && !(isNavigation(request) && isPage()))
    throw refused(
      "header Sec-Fetch-Site",
      "pages of other sites must not use this API",
      `call it from a program, or with fetch or EventSource from an origin in ${rules.settingNames?.origins ?? "ottla.http.allowed.origins"}`,
    )
}

/** The user follows a link: the user sees the response, and the site with the link does not. */
const isNavigation = ({ method, headers }: Request): boolean =>
  method === "GET" &&
  headers.get("sec-fetch-mode") === "navigate" &&
  (headers.get("sec-fetch-dest") ?? "document") === "document"
