/** A program that answers the uploads of S3 on 127.0.0.1 and discards their bytes: PORT. Its bucket is always empty. */
import { createServer } from "node:http"
import { freeBuffer } from "../../src/core/env/node/objects/free-buffer.js"

const document = (root: string, content = "") => `<${root}>${content}</${root}>`

createServer((request, response) => {
  const { searchParams: query } = new URL(request.url!, "http://store")
  const answer = (): readonly [status: number, body: string] => {
    if (request.method === "POST" && query.has("uploads"))
      return [200, document("InitiateMultipartUploadResult", "<UploadId>1</UploadId>")]
    if (request.method === "POST") return [200, document("CompleteMultipartUploadResult")]
    if (request.method !== "GET") return [200, ""]
    if (query.has("uploads")) return [200, document("ListMultipartUploadsResult")]
    if (query.has("list-type")) return [200, document("ListBucketResult")]
    return [404, document("Error", "<Code>NoSuchKey</Code>")]
  }
  const [status, body] = answer()
  request.on("data", freeBuffer).on("end", () => response.writeHead(status, { etag: '"1"' }).end(body))
}).listen(Number(process.argv[2]), "127.0.0.1", () => process.stdout.write("ready\n"))
