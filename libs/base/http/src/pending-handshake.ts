interface HandleOwner {
  readonly connecting?: boolean;
  readonly _handle?: { hasPendingRead?: () => boolean } | null;
}

/**
 * Lets an HTTP request use a new TLS socket whose underlying socket was already connected. Node 26 refuses a socket with
 * unread bytes, which a quick server's handshake already is. Later requests on the same socket are checked as usual.
 */
export function allowPendingHandshake<Socket extends object>(socket: Socket): Socket {
  const { connecting, _handle: handle } = socket as HandleOwner;
  if (handle && connecting !== true)
    handle.hasPendingRead = () => {
      delete handle.hasPendingRead;
      return false;
    };
  return socket;
}
