/** A program that answers the uploads of S3 on 127.0.0.1 and discards their bytes: PORT. It has only the marker. */
import { createServer } from "node:http"
import { markerName } from "../../src/broker/storage/tiered/marked-store.js"
import { freeBuffer } from "../../src/core/env/node/objects/free-buffer.js"
import { checksumHeader } from "../../src/core/env/node/objects/upload-check.js"

const document = (root: string, content = "") => `<${root}>${content}</${root}>`

createServer((request, response) => {
  const { pathname, searchParams: query } = new URL(request.url!, "http://store")
  const answer = (): readonly [status: number, body: string] => {
    if (request.method === "POST" && query.has("uploads"))
      return [200, document("InitiateMultipartUploadResult", "<UploadId>1</UploadId>")]
    if (request.method === "POST") return [200, document("CompleteMultipartUploadResult")]
    if (request.method !== "GET" || pathname.endsWith(markerName)) return [200, ""]
    if (query.has("uploads")) return [200, document("ListMultipartUploadsResult")]
    if (query.has("list-type")) return [200, document("ListBucketResult")]
    return [404, document("Error", "<Code>NoSuchKey</Code>")]
  }
  const [status, body] = answer()
  // Without its MD5 or CRC-32C in the answer, the broker would read the object again.
  const headers = {
    etag: `"${Buffer.from(String(request.headers["content-md5"] ?? "none"), "base64").toString("hex")}"`,
    "content-length": body.length,
    [checksumHeader]: request.headers[checksumHeader] ?? "",
  }
  request.on("data", freeBuffer).on("end", () => response.writeHead(status, headers).end(body))
}).listen(Number(process.argv[2]), "127.0.0.1", () => process.stdout.write("ready\n"))
