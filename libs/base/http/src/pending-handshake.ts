interface HandleOwner {
  readonly connecting?: boolean;
  readonly _handle?: { hasPendingRead?: () => boolean } | null;
}

/**
 * Lets an HTTP request use a new TLS socket whose underlying socket was already connected. Node 26 refuses a socket with
 * unread bytes, which a quick server's handshake already is. Later requests on the same socket are checked as usual.
 * Node has no public way to skip that check, and waiting for the handshake does not help, because TLS 1.3 then sends
 * session tickets.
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
