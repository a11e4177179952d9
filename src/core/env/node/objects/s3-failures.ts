/** Decides what an error of S3 or of the connection means, and whether another try can help. */
import type { IncomingHttpHeaders } from "node:http"
import { ObjectStoreError, type ObjectStoreProblem } from "../../objects.js"
import { textOf } from "./xml.js"

/** The failure of one try. Only the problem `unavailable` is worth more tries. */
export class S3Failure extends ObjectStoreError {
  constructor(
    problem: ObjectStoreProblem,
    message: string,
    /** S3's code of the error, or that of the system. */
    readonly code = "",
    readonly serverTimeMs = Number.NaN,
    /** Where a temporary redirect leads. */
    readonly location?: string,
  ) {
    super(problem, message)
  }
}

const messageLengthMax = 200

const problemsByCode: readonly (readonly [RegExp, ObjectStoreProblem])[] = [
  [/^NoSuchKey$/, "missing"],
  [/^NoSuchBucket$/, "no-bucket"],
  [/^RequestTimeTooSkewed$/, "clock"],
  [
    /^(InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken|TokenRefreshRequired)$|UserNotFound$/,
    "credentials",
  ],
  [/QuotaExceeded$|StorageFull$|^(InsufficientStorage|NoSpaceLeftOnDevice)$/, "full"],
  [/^(RequestTimeout|IncompleteBody|BadDigest|XAmzContentChecksumMismatch|NoSuchUpload)$/, "unavailable"],
]

function problemOf(status: number, code: string): ObjectStoreProblem {
  const known = problemsByCode.find(([codes]) => codes.test(code))?.[1]
  if (known !== undefined) return known
  if (status === 401) return "credentials"
  if (status === 403 || status === 405) return "denied"
  if (status === 412) return "exists"
  if (status === 416) return "too-short"
  if (status === 507) return "full"
  // The status 200 is here if its body has an error.
  return [200, 307, 408, 409, 429].includes(status) || (status >= 500 && status !== 501) ? "unavailable" : "settings"
}

export function answeredFailure(status: number, headers: IncomingHttpHeaders, body: string): S3Failure {
  const code = textOf(body, "Code")?.slice(0, messageLengthMax) ?? ""
  const text = textOf(body, "Message")?.replace(/\s+/g, " ").slice(0, messageLengthMax)
  const problem = problemOf(status, code)
  const region = problem === "settings" ? (headers["x-amz-bucket-region"] ?? textOf(body, "Region")) : undefined
  const message = `${`${status} ${code}`.trim()}${text ? ` (${text})` : ""}${region ? `, the bucket is in the region ${region}` : ""}`
  return new S3Failure(
    problem,
    message,
    status === 501 ? "NotImplemented" : code,
    Date.parse(headers.date ?? ""),
    status === 307 ? headers.location : undefined,
  )
}

export function connectionFailure(error: unknown): S3Failure {
  if (error instanceof S3Failure) return error
  const { code = "", message } = error as NodeJS.ErrnoException
  const isPermanent = /CERT|SIGNATURE|^EPROTO$|^ERR_(INVALID|UNESCAPED)/.test(code)
  const text = message.includes(code) ? message : `${code} ${message}`
  const hint = /CERT|SIGNATURE/.test(code) ? " (the variable NODE_EXTRA_CA_CERTS adds a private authority)" : ""
  return new S3Failure(isPermanent ? "settings" : "unavailable", text.trim().slice(0, messageLengthMax) + hint, code)
}

/** What the operator can do. `origin`: where the credentials are from. */
export function adviceFor({ problem, message }: S3Failure, origin: string): string | undefined {
  if (problem === "settings" && /checksum/i.test(message))
    return "if the service has no such checksums, set rsm.config.storage.aws.checksum.check.enabled=false"
  if (problem === "settings" && /storage.?class|encryption|KMS/i.test(message))
    return "check storage.class and server.side.encryption of rsm.config.storage.s3"
  const advice: Partial<Record<ObjectStoreProblem, string>> = {
    "no-bucket": "create the bucket, or correct rsm.config.storage.s3.bucket.name",
    credentials: `check the credentials from ${origin}`,
    clock: "correct the clock of this machine",
    denied: `the credentials from ${origin} need GetObject, PutObject, DeleteObject, ListBucket, AbortMultipartUpload and ListBucketMultipartUploads, and the bucket must not be read-only or require another rsm.config.storage.s3.server.side.encryption`,
    full: "the store is full; give it more space, or shorten the retention",
    unavailable: "check the store and the network",
    settings: "check endpoint.url, region and path.style.access.enabled of rsm.config.storage.s3",
  }
  return advice[problem]
}
