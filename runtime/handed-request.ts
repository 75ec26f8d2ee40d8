// Checks a request that has passed through the code of a Worker that uses Roundel as a library.

export const BODY_USED =
  "Cannot read the request body: the Worker's own code has already read or locked it, and must read request.clone() instead";

export const isBodyUsed = ({ body, bodyUsed }: Request): boolean => bodyUsed || body?.locked === true;

/**
 * The runtime does not accept a Proxy as a Request, and itty-router's turns a null body into undefined. So a wrapper
 * is copied, with the values that it shows.
 */
export function nativeRequest(request: Request): Request {
  try {
    // The runtime's getters throw for any object but its own.
    Reflect.get(Request.prototype, 'bodyUsed', request);
    return request;
  } catch {
    // It cannot be copied, and is refused where its body is needed.
    if (isBodyUsed(request)) return request;
    const { url, method, headers, body, cf, signal } = request;
    // Only a copy of the original can be a GET with a body. A wrapper that binds its methods reveals that original.
    if (body && (method === 'GET' || method === 'HEAD'))
      return new Request(new Request(url, request.valueOf() as Request), { headers });
    return new Request(url, { method, headers, body, cf, signal } as RequestInit);
  }
}
