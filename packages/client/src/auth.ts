import {
  AuthMethods,
  type AuthRoleGetResponse,
  type AuthRoleListResponse,
  type AuthStatusResponse,
  type AuthUserGetResponse,
  type AuthUserListResponse,
  decodeAuthEnableResponse,
  decodeAuthRoleGetResponse,
  decodeAuthRoleListResponse,
  decodeAuthStatusResponse,
  decodeAuthUserGetResponse,
  decodeAuthUserListResponse,
  encodeAuthDisableRequest,
  encodeAuthEnableRequest,
  encodeAuthRoleAddRequest,
  encodeAuthRoleDeleteRequest,
  encodeAuthRoleGetRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleListRequest,
  encodeAuthRoleRevokePermissionRequest,
  encodeAuthStatusRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserDeleteRequest,
  encodeAuthUserGetRequest,
  encodeAuthUserGrantRoleRequest,
  encodeAuthUserListRequest,
  encodeAuthUserRevokeRoleRequest,
  newPermission,
  type Permission,
  type ResponseHeader,
} from "@quorate/api";
import type { Caller } from "./caller.ts";
import type { RequestOptions } from "./calling/options.ts";

/** The response to each change of users or roles. */
export interface AuthChange {
  readonly header: ResponseHeader | undefined;
}

/** Manages users and roles. While authentication is on, this needs the role `root`. Users may read their own roles. */
export class Auth {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  async #change(path: string, message: Uint8Array, options: RequestOptions | undefined): Promise<AuthChange> {
    return decodeAuthEnableResponse(await this.#caller.call(path, message, "write", options));
  }

  /** Requires a user for each call from now on. The user `root` must exist, with the role `root`. */
  enable(options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.authEnable, encodeAuthEnableRequest({}), options);
  }

  disable(options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.authDisable, encodeAuthDisableRequest({}), options);
  }

  async status(options?: RequestOptions): Promise<AuthStatusResponse> {
    const message = encodeAuthStatusRequest({});
    return decodeAuthStatusResponse(await this.#caller.call(AuthMethods.authStatus, message, "read", options));
  }

  /** @param password undefined for a user that has only a client certificate. */
  userAdd(name: string, password: string | undefined, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(
      AuthMethods.userAdd,
      encodeAuthUserAddRequest({ name, password: password ?? "", options: { noPassword: password === undefined } }),
      options,
    );
  }

  async userGet(name: string, options?: RequestOptions): Promise<AuthUserGetResponse> {
    const message = encodeAuthUserGetRequest({ name });
    return decodeAuthUserGetResponse(await this.#caller.call(AuthMethods.userGet, message, "read", options));
  }

  async userList(options?: RequestOptions): Promise<AuthUserListResponse> {
    const message = encodeAuthUserListRequest({});
    return decodeAuthUserListResponse(await this.#caller.call(AuthMethods.userList, message, "read", options));
  }

  userDelete(name: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.userDelete, encodeAuthUserDeleteRequest({ name }), options);
  }

  userChangePassword(name: string, password: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(
      AuthMethods.userChangePassword,
      encodeAuthUserChangePasswordRequest({ name, password }),
      options,
    );
  }

  userGrantRole(user: string, role: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.userGrantRole, encodeAuthUserGrantRoleRequest({ user, role }), options);
  }

  userRevokeRole(name: string, role: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.userRevokeRole, encodeAuthUserRevokeRoleRequest({ name, role }), options);
  }

  roleAdd(name: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.roleAdd, encodeAuthRoleAddRequest({ name }), options);
  }

  async roleGet(role: string, options?: RequestOptions): Promise<AuthRoleGetResponse> {
    const message = encodeAuthRoleGetRequest({ role });
    return decodeAuthRoleGetResponse(await this.#caller.call(AuthMethods.roleGet, message, "read", options));
  }

  async roleList(options?: RequestOptions): Promise<AuthRoleListResponse> {
    const message = encodeAuthRoleListRequest({});
    return decodeAuthRoleListResponse(await this.#caller.call(AuthMethods.roleList, message, "read", options));
  }

  roleDelete(role: string, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(AuthMethods.roleDelete, encodeAuthRoleDeleteRequest({ role }), options);
  }

  roleGrantPermission(name: string, perm: Partial<Permission>, options?: RequestOptions): Promise<AuthChange> {
    return this.#change(
      AuthMethods.roleGrantPermission,
      encodeAuthRoleGrantPermissionRequest({ name, perm: { ...newPermission(), ...perm } }),
      options,
    );
  }

  /** The keys must be exactly those of a permission. */
  roleRevokePermission(
    role: string,
    keys: Partial<Pick<Permission, "key" | "rangeEnd">>,
    options?: RequestOptions,
  ): Promise<AuthChange> {
    return this.#change(
      AuthMethods.roleRevokePermission,
      encodeAuthRoleRevokePermissionRequest({ role, ...keys }),
      options,
    );
  }
}
