/** Serves the files of the web app. `scripts/build-console.mjs` builds and compresses them. */
import { Buffer } from "node:buffer"
import { gunzipSync } from "node:zlib"
import { ownValue } from "../../core/base/own-value.js"
import type { MountedAnswer, MountedRequest } from "../../core/http/mount.js"
import { safeHeaders } from "./answers.js"
import assets from "./console-assets.cjs"

/** Undefined: there is no such file. */
export function assetAnswer({ path, header }: MountedRequest): MountedAnswer | undefined {
  const asset = ownValue(assets, path)
  if (asset === undefined) return undefined
  const compressed = Buffer.from(asset.gzip, "base64")
  const acceptsGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(header("accept-encoding") ?? "")
  const headers = {
    ...safeHeaders,
    "content-type": asset.type,
    // The names of all files but the page contain a hash of their content.
    "cache-control": path === "/" ? "no-cache" : "public, max-age=31536000, immutable",
    vary: "Accept, Accept-Encoding",
    ...(acceptsGzip && { "content-encoding": "gzip" }),
  }
  return { status: 200, headers, body: acceptsGzip ? compressed : gunzipSync(compressed) }
}
