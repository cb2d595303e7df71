"""Presents one tenant's part of the directory file as the storage of `scim2_server`."""

from __future__ import annotations

import uuid
from typing import Any, Final, cast

from scim2_models import (
    InvalidValueException,
    NotFoundException,
    PreconditionFailedException,
    Resource,
    ResourceType,
    ResponseParameters,
    ScimFilter,
    ScimProvider,
    SearchRequest,
    TooManyException,
    UniquenessException,
)
from scim2_models.path import CompareOperator, Comparison, LogicalExpr, LogicalOperator, ValuePath
from scim2_server.storage import ScimStorage, SearchPage

from mythos.access.identity.directory import Directory, Document, Tenant, search_term
from mythos.errors import AccessError
from mythos.hub.scim.schema import PAGE_SIZE
from mythos.units import Instant

MAX_SCAN: Final = 2_000
"""Resources that one filter may be evaluated on."""
MAX_NAME: Final = 256
_MAX_SIZE: Final = {"User": 32 << 10, "Group": 1 << 20}
_UNIQUE: Final = {"User": "userName", "Group": "displayName"}
_INDEXED: Final = frozenset({"id", "externalid", "username", "displayname", "emails.value", "members.value"})


class TenantStorage(ScimStorage):
    """The SCIM storage of one tenant. An instance serves one request, within one transaction."""

    def __init__(self, directory: Directory, tenant: Tenant, provider: ScimProvider, now: Instant) -> None:
        self._directory = directory
        self._tenant = tenant
        self._provider = provider
        self._now = now

    def get(
        self,
        resource_type: ResourceType,
        resource_id: str,
        *,
        response_parameters: ResponseParameters[Any] | None = None,  # noqa: ARG002 (the server applies them)
    ) -> Resource[Any]:
        """Return a resource."""
        return self._model(resource_type, self._stored(resource_type, resource_id))

    def search(
        self,
        resource_types: list[ResourceType],
        search_request: SearchRequest[Any],
        *,
        position: Any = None,  # noqa: ARG002 (pages are by index, not by cursor)
    ) -> SearchPage:
        """Return one page of the matching resources, oldest first."""
        start = (search_request.start_index or 1) - 1
        size = PAGE_SIZE if search_request.count is None else search_request.count
        total = 0
        page = list[Resource[Any]]()
        for resource_type in resource_types:
            kind = str(resource_type.name)
            offset = max(0, start - total)
            limit = size - len(page)
            if search_request.filter is None:
                documents = self._directory.page(self._tenant, kind, offset, limit)
                page += [self._model(resource_type, document) for document in documents]
                total += self._directory.count(self._tenant, kind)
            else:
                matches = self._matching(resource_type, search_request.filter)
                page += matches[offset : offset + limit]
                total += len(matches)
        return SearchPage(total, page)

    def create(self, resource_type: ResourceType, resource: Resource[Any]) -> Resource[Any]:
        """Store a new resource."""
        meta = {"resourceType": resource_type.name, "created": str(self._now)}
        return self._replace(resource_type, resource, {"id": str(uuid.uuid4()), "meta": meta, "active": True})

    def update(
        self, resource_type: ResourceType, resource: Resource[Any], *, expected_version: str | None = None
    ) -> Resource[Any]:
        """Replace a resource."""
        return self._replace(
            resource_type, resource, self._stored(resource_type, str(resource.id), expected_version)
        )

    def delete(
        self, resource_type: ResourceType, resource_id: str, *, expected_version: str | None = None
    ) -> None:
        """Delete a resource and remove it from its groups."""
        self._stored(resource_type, resource_id, expected_version)
        self._directory.delete(resource_id)
        for group in self._directory.find(self._tenant, "Group", resource_id):
            members = [member for member in group.get("members", ()) if member.get("value") != resource_id]
            self._save("Group", group | {"members": members})

    def _matching(self, resource_type: ResourceType, condition: ScimFilter[Any]) -> list[Resource[Any]]:
        kind = str(resource_type.name)
        value = _indexed_value(condition.ast)
        if value:
            documents = self._directory.find(self._tenant, kind, value, MAX_SCAN + 1)
        else:
            documents = self._directory.page(self._tenant, kind, 0, MAX_SCAN + 1)
        if len(documents) > MAX_SCAN:
            raise TooManyException(detail="Filter with eq on userName, externalId or emails.value.")
        resources = (self._model(resource_type, document) for document in documents)
        return [resource for resource in resources if condition.match(resource)]

    def _stored(self, resource_type: ResourceType, resource_id: str, version: str | None = None) -> Document:
        document = self._directory.get(self._tenant, str(resource_type.name), resource_id)
        if document is None:
            raise NotFoundException(detail=f"No {resource_type.name} has this id.")
        if version is not None and version != document["meta"]["version"]:
            raise PreconditionFailedException
        return document

    def _replace(
        self, resource_type: ResourceType, resource: Resource[Any], previous: Document
    ) -> Resource[Any]:
        kind = str(resource_type.name)
        document = resource.model_dump() | {"id": previous["id"], "meta": previous["meta"]}
        document.pop("password", None)  # Okta always sends one; the hub has no use for it
        if kind == "User":  # omitting `active` must not reactivate anyone
            document.setdefault("active", previous["active"])
        if len(str(document)) > _MAX_SIZE[kind]:
            raise InvalidValueException(detail=f"A {kind} can have at most {_MAX_SIZE[kind]} characters.")
        self._check_name(kind, document)
        return self._model(resource_type, self._save(kind, document))

    def _check_name(self, kind: str, document: Document) -> None:
        attribute = _UNIQUE[kind]
        name = document.get(attribute, "")
        if not name.strip() or len(name) > MAX_NAME or min(name) < " ":
            raise InvalidValueException(detail=f"{attribute} must have 1 to {MAX_NAME} printable characters.")
        for other in self._directory.find(self._tenant, kind, name):
            if other["id"] != document["id"] and search_term(other[attribute]) == search_term(name):
                raise UniquenessException(detail=f"Another {kind} has this {attribute}.")

    def _save(self, kind: str, document: Document) -> Document:
        document["meta"] |= {"lastModified": str(self._now), "version": f'W/"{uuid.uuid4().hex}"'}
        try:
            self._directory.save(self._tenant, kind, document, self._now)
        except AccessError as error:
            raise InvalidValueException(detail=str(error)) from error
        return document

    def _model(self, resource_type: ResourceType, document: Document) -> Resource[Any]:
        return cast("type[Resource[Any]]", self._provider.model_for(resource_type)).model_validate(document)


def _indexed_value(node: object, parent: str = "") -> str | None:
    """A value that every match of a filter has in an indexed attribute, if the filter implies one."""
    match node:
        case Comparison(op=CompareOperator.eq, attr_path=path, value=str(value)):
            name = ".".join(filter(None, (parent, path.attr, path.sub_attr)))
            return value if name.lower() in _INDEXED else None
        case LogicalExpr(op=LogicalOperator.and_, terms=terms):
            return next(filter(None, (_indexed_value(term, parent) for term in terms)), None)
        case ValuePath(attr_path=path, val_filter=inner):
            return _indexed_value(inner, path.attr)
        case _:
            return None
