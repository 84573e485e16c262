/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/security.h"

#include "base/check.h"
#include "replica/peer/address.h"

bool security_dials_tls(const struct peer_security *security, const char *urls)
{
	return security->files != NULL && (address_has_tls(urls) || !security->allows_plain);
}

const struct refusal security_distrust = {
    "its certificate was revoked, or its CA is no longer in --peer-trusted-ca-file", "give that node a new certificate",
    REFUSAL_ANSWERED};

const struct refusal security_removed = {"its certificate belongs to a member that was removed or replaced",
                                         "stop etcfsd on that machine, or set it up again", REFUSAL_ANSWERED};

const struct refusal security_hung_up = {"it has reset the connection", "if this continues, check that node's log",
                                         REFUSAL_NO_ANSWER};
const struct refusal security_other_user = {
    "it runs as another user of this machine, and has no certificate",
    "if it is a member, run both nodes as the same user, or give them certificates and https peer URLs; otherwise find "
    "the program with 'ss -atnpe', and stop it",
    REFUSAL_NO_ANSWER};
const struct refusal security_unknown_user = {
    "it is on this machine and has no certificate, and the kernel does not report which user it runs as",
    "if this continues, allow AF_NETLINK (RestrictAddressFamilies= in the unit) and load the tcp_diag module, or give "
    "the nodes certificates and https peer URLs",
    REFUSAL_NO_ANSWER};

static const struct refusal security_refusals[TLS_FAULTS] = {
    [TLS_FAULT_OTHER] = {"the TLS handshake with it failed", "check that node's log", REFUSAL_UNCLEAR},
    [TLS_FAULT_NO_CERTIFICATE] = {"it presented no certificate", "give that node --peer-cert-file and --peer-key-file",
                                  REFUSAL_ANSWERED},
    [TLS_FAULT_CA] = {"its certificate is from an unknown CA",
                      "give that node a certificate from this cluster's CA (create all setup files on the same "
                      "machine), or add its CA to --peer-trusted-ca-file",
                      REFUSAL_ANSWERED},
    [TLS_FAULT_EXPIRED] = {"its certificate has expired", "renew that node's certificate", REFUSAL_ANSWERED},
    [TLS_FAULT_NOT_YET_VALID] = {"its certificate is not valid yet", "check the clocks of both nodes",
                                 REFUSAL_ANSWERED},
    [TLS_FAULT_REVOKED] = {"its certificate was revoked", "give that node a new certificate", REFUSAL_ANSWERED},
    [TLS_FAULT_HOST] = {"its certificate does not cover the host in its peer URL",
                        "give that node a certificate with this host in subjectAltName (`etcfs cert node NAME HOST`)",
                        REFUSAL_ANSWERED},
    [TLS_FAULT_NOT_ALLOWED] = {"its certificate does not contain an allowed name",
                               "see --peer-cert-allowed-cn and --peer-cert-allowed-hostname on this node",
                               REFUSAL_ANSWERED},
    [TLS_FAULT_USE] = {"its certificate is not valid for both server and client authentication",
                       "observers and clients must not connect to the peer port; a member needs a certificate with "
                       "extendedKeyUsage serverAuth and clientAuth",
                       REFUSAL_ANSWERED},
    [TLS_FAULT_VERSION] = {"it does not support any of the allowed TLS versions",
                           "check that the crypto policies of both nodes allow a common TLS version", REFUSAL_ANSWERED},
    [TLS_FAULT_PLAIN] =
        {"it does not speak TLS",
         "check that this is its peer URL, not a client URL; otherwise configure that node with --peer-cert-file and "
         "an https peer URL, and run this node with --allow-plain-peers until then",
         REFUSAL_ANSWERED},
    [TLS_FAULT_BAD_CERTIFICATE] = {"its certificate is invalid", "give that node a new certificate", REFUSAL_ANSWERED},
};

static const struct refusal security_refusals_by_other[TLS_FAULTS] = {
    [TLS_FAULT_OTHER] = {"it did not complete the TLS handshake",
                         "see its log; if it does not speak TLS, give it --peer-cert-file and an https peer URL",
                         REFUSAL_UNCLEAR},
    [TLS_FAULT_NO_CERTIFICATE] = {"it requires a certificate", "give this node --peer-cert-file and --peer-key-file",
                                  REFUSAL_ANSWERED},
    [TLS_FAULT_CA] = {"it does not trust the CA that issued this node's certificate",
                      "give this node a certificate from that node's CA, or add this node's CA to that node's "
                      "--peer-trusted-ca-file",
                      REFUSAL_ANSWERED},
    [TLS_FAULT_EXPIRED] = {"it says that this node's certificate has expired",
                           "renew --peer-cert-file, or correct that node's clock", REFUSAL_ANSWERED},
    [TLS_FAULT_NOT_YET_VALID] = {"it says that this node's certificate is not valid yet",
                                 "check the clocks of both nodes", REFUSAL_ANSWERED},
    [TLS_FAULT_REVOKED] = {"it says that this node's certificate was revoked",
                           "if 'etcfs recover' was run there, set up this machine again as a new member; otherwise "
                           "give this node a new certificate",
                           REFUSAL_ANSWERED},
    [TLS_FAULT_HOST] = {"this node's certificate does not cover the host in this node's peer URL",
                        "add this host to subjectAltName in --peer-cert-file (`etcfs cert node NAME HOST`)",
                        REFUSAL_ANSWERED},
    [TLS_FAULT_NOT_ALLOWED] = {"it does not allow the names in this node's certificate",
                               "see --peer-cert-allowed-cn and --peer-cert-allowed-hostname on that node",
                               REFUSAL_ANSWERED},
    [TLS_FAULT_USE] = {"it says that this node's certificate is not valid for both server and client authentication",
                       "give this node a certificate with extendedKeyUsage serverAuth and clientAuth",
                       REFUSAL_ANSWERED},
    [TLS_FAULT_VERSION] = {"it does not allow this node's TLS version",
                           "check that the crypto policies of both nodes allow a common TLS version", REFUSAL_ANSWERED},
    [TLS_FAULT_PLAIN] = {"it accepts only TLS", "give this node --peer-cert-file and an https peer URL",
                         REFUSAL_ANSWERED},
    [TLS_FAULT_BAD_CERTIFICATE] = {"it rejected this node's certificate", "check that node's log for the reason",
                                   REFUSAL_ANSWERED},
};

const struct refusal *security_refusal(enum tls_fault fault, bool by_other)
{
	check(fault > TLS_FAULT_NONE && fault < TLS_FAULTS);
	return by_other ? &security_refusals_by_other[fault] : &security_refusals[fault];
}
