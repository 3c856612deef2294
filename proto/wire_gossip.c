/* wire_gossip: membership messages. Peers are not trusted: see wire_peer.c.
 *
 * The receiver keeps a rumour and passes it on, so all of it is checked here: a profile belongs to
 * the node that the rumour names, texts are printable and bounded, states are known. An unknown
 * kind of rumour makes the message malformed: a later version must not send one before it knows
 * that the receiver supports it.
 */
#include "proto/wire_pb.h"

#include <stdlib.h>

struct rumour_parts {
    Quoit__Peer__Rumour rumour;
    Quoit__Peer__Profile profile;
    Quoit__Member member;
    struct pb_load load;
    ProtobufCMessageUnknownField profile_extra, member_extra, load_extra;
};

struct gossip_parts {
    struct pb_load load;
    ProtobufCMessageUnknownField load_extra;
    struct rumour_parts rumours[];
};

/* ---- packing ------------------------------------------------------------------------------- */

static void write_rumour(const struct wire_rumour *from, struct rumour_parts *parts)
{
    Quoit__Peer__Rumour *ret = &parts->rumour;

    quoit__peer__rumour__init(ret);
    ret->id = pb_id(&from->id);
    ret->boot = from->boot;
    ret->refutation = from->refutation;
    ret->state = (uint32_t)from->state;
    ret->by = pb_id_or_none(&from->by);
    ret->load = pb_write_load(&from->load, &parts->load, &parts->load_extra);
    if (!from->profile)
        return;
    quoit__peer__profile__init(&parts->profile);
    pb_write_member(&from->profile->member, &parts->member, &parts->member_extra);
    parts->profile.number = from->profile->number;
    parts->profile.member = &parts->member;
    parts->profile.software = pb_bytes(from->profile->software);
    parts->profile.candidate = from->profile->candidate;
    pb_write_extra(from->profile->extra, &parts->profile_extra, &parts->profile.base);
    ret->profile = &parts->profile;
}

int pb_write_gossip(const struct wire_gossip *gossip, Quoit__Peer__Gossip *ret, void **ret_block)
{
    size_t n = gossip->n_rumours;
    /* One block: the parts, then the pointers to them that protobuf-c wants. */
    struct gossip_parts *parts =
        calloc(1, sizeof(*parts) + n * (sizeof(parts->rumours[0]) + sizeof(Quoit__Peer__Rumour *)));

    if (!parts)
        return -ERR_NO_MEMORY;
    Quoit__Peer__Rumour **pointers = (Quoit__Peer__Rumour **)(parts->rumours + n);
    for (size_t i = 0; i < n; i++) {
        write_rumour(&gossip->rumours[i], &parts->rumours[i]);
        pointers[i] = &parts->rumours[i].rumour;
    }
    quoit__peer__gossip__init(ret);
    ret->kind = (Quoit__Peer__GossipKind)gossip->kind;
    ret->number = gossip->number;
    ret->target = pb_id_or_none(&gossip->target);
    ret->digest = gossip->digest;
    ret->wall_ms = gossip->wall_ms;
    ret->load = pb_write_load(&gossip->load, &parts->load, &parts->load_extra);
    ret->n_rumours = n;
    ret->rumours = pointers;
    *ret_block = parts;
    return 0;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

static int read_profile(const Quoit__Peer__Profile *pb, const struct wire_id *id,
                        struct arena *arena, const struct wire_profile **ret)
{
    struct wire_profile *profile = arena_alloc(arena, sizeof(*profile));

    if (!profile)
        return -ERR_NO_MEMORY;
    *profile = (struct wire_profile){.number = pb->number, .candidate = pb->candidate};
    if (pb->number == 0 || !pb->member ||
        pb_read_text(pb->software, LIMIT_NAME_BYTES, &profile->software) < 0)
        return -ERR_BAD_REQUEST;
    int r = pb_read_member(pb->member, arena, &profile->member);
    if (r == 0)
        r = pb_read_extra(&pb->base, LIMIT_PROFILE_EXTRA_BYTES, arena, &profile->extra);
    if (r < 0)
        return r;
    if (!wire_id_equal(&profile->member.id, id) ||
        profile->member.extra.len > LIMIT_PROFILE_EXTRA_BYTES)
        return -ERR_BAD_REQUEST;
    *ret = profile;
    return 0;
}

static int read_rumour(const Quoit__Peer__Rumour *pb, struct arena *arena, struct wire_rumour *ret)
{
    *ret = (struct wire_rumour){
        .boot = pb->boot, .refutation = pb->refutation, .state = (enum wire_member_state)pb->state};
    if (pb_read_id(pb->id, &ret->id) < 0 || pb_read_id_or_none(pb->by, &ret->by) < 0 ||
        pb->state < MEMBER_ALIVE || pb->state > MEMBER_STOPPED)
        return -ERR_BAD_REQUEST;
    pb_read_load(pb->load, arena, &ret->load);
    return pb->profile ? read_profile(pb->profile, &ret->id, arena, &ret->profile) : 0;
}

int pb_read_gossip(const Quoit__Peer__Gossip *pb, struct arena *arena,
                   const struct wire_gossip **ret)
{
    struct wire_gossip *gossip;
    struct wire_rumour *rumours;

    if ((unsigned int)pb->kind < GOSSIP_PING || (unsigned int)pb->kind > GOSSIP_RUMOURS ||
        pb->n_rumours > LIMIT_RUMOURS_MAX)
        return -ERR_BAD_REQUEST;
    gossip = arena_alloc(arena, sizeof(*gossip));
    rumours = arena_alloc(arena, (pb->n_rumours + 1) * sizeof(*rumours)); /* never nothing */
    if (!gossip || !rumours)
        return -ERR_NO_MEMORY;
    *gossip = (struct wire_gossip){.kind = (enum wire_gossip_kind)pb->kind,
                                   .number = pb->number,
                                   .digest = pb->digest,
                                   .wall_ms = pb->wall_ms,
                                   .rumours = rumours,
                                   .n_rumours = pb->n_rumours};
    pb_read_load(pb->load, arena, &gossip->load);
    if (pb_read_id_or_none(pb->target, &gossip->target) < 0 ||
        (gossip->kind == GOSSIP_PING_REQUEST && wire_id_is_zero(&gossip->target)))
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < pb->n_rumours; i++) {
        int r = read_rumour(pb->rumours[i], arena, &rumours[i]);

        if (r < 0)
            return r;
    }
    *ret = gossip;
    return 0;
}
