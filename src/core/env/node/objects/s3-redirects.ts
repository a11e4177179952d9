/** Decides which temporary redirects are followed. The request is signed again, so it must go to the same store. */
import { S3Failure } from "./s3-failures.js"

export const redirectsMax = 3

/** Other names below amazonaws.com can belong to any customer. */
const amazonHost = /^s3(-external-1|(-fips)?(\.dualstack)?[.-][a-z]{2}(-[a-z]+)+-\d+)?\.amazonaws\.com(\.cn)?$/

/** Returns the new address. Errors: S3Failure. */
export function redirectTarget(from: URL, location: string, bucket: string): URL {
  const refused = (why: string): S3Failure => new S3Failure("settings", `a redirect (307) ${why} is not followed`)
  if (!URL.canParse(location, from.href)) throw refused("without a valid address")
  const to = new URL(location, from)
  if (to.protocol !== "https:" && to.protocol !== from.protocol) throw refused(`to ${to.host} without TLS`)
  const [own, other] = [from.hostname, to.hostname]
  const isAmazon = (host: string): boolean =>
    amazonHost.test(host) || (host.startsWith(`${bucket}.`) && amazonHost.test(host.slice(bucket.length + 1)))
  const isSameStore = other === own || other === `${bucket}.${own}` || (isAmazon(own) && isAmazon(other))
  if (!isSameStore) throw refused(`to the other host ${to.host}`)
  return to
}
