export { discoverSrvEndpoints } from "./addresses/discovery.ts";
export { AddressError, GatewayError } from "./addresses/errors.ts";
export { type GatewayPorts, type GatewaySettings, startGateway } from "./gateway/start.ts";
export { type GrpcProxyPorts, type GrpcProxySettings, startGrpcProxy } from "./grpc-proxy.ts";
export { type ClientTlsSettings, openClientTls } from "./client-tls.ts";
export { type EndpointSettings, findEndpoints } from "./endpoints.ts";
