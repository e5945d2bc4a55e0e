/** Modifies a bucket on moto directly, as an attacker with storage credentials could. */

/** moto does not verify signatures, but routes unsigned requests to another service. */
const headers = {
  authorization:
    'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=0',
};

/** @param storageClass `GLACIER` makes the object unreadable */
export async function overwriteS3Object(
  endpoint: string,
  key: string,
  text: string,
  storageClass = 'STANDARD',
): Promise<void> {
  const all = { ...headers, 'x-amz-storage-class': storageClass };
  await requireSuccess(fetch(`${endpoint}/${key}`, { method: 'PUT', headers: all, body: text }));
}

/** Deletes an object, which leaves a delete marker in a versioned bucket. */
export async function addDeleteMarker(endpoint: string, key: string): Promise<void> {
  await requireSuccess(fetch(`${endpoint}/${key}`, { method: 'DELETE', headers }));
}

async function requireSuccess(request: Promise<Response>): Promise<void> {
  const { status } = await request;
  if (status !== 200 && status !== 204) throw new Error(`the server answered ${status}`);
}
