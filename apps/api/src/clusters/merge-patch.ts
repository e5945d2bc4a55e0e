type JsonObject = Readonly<Record<string, unknown>>;

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Applies a JSON merge patch (RFC 7396): objects are merged, `null` removes a field, and any other value replaces it. */
export function applyMergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const mergedFields = new Map(Object.entries(isObject(target) ? target : {}));
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) mergedFields.delete(key);
    else mergedFields.set(key, applyMergePatch(mergedFields.get(key), value));
  }
  return Object.fromEntries(mergedFields);
}
