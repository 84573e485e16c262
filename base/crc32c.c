/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crc32c.h"

#include <pthread.h>

#define CRC32C_POLYNOMIAL UINT32_C(0x82f63b78) /* the highest bit stands for x^0 */

static uint32_t crc32c_table[256];
static pthread_once_t crc32c_once = PTHREAD_ONCE_INIT;

static void crc32c_table_init(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t crc = i;
		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (crc & 1 ? CRC32C_POLYNOMIAL : 0);
		crc32c_table[i] = crc;
	}
}

uint32_t crc32c_by_table(uint32_t crc, struct bytes bytes)
{
	pthread_once(&crc32c_once, crc32c_table_init);
	crc = ~crc;
	for (size_t i = 0; i < bytes.size; i++)
		crc = crc >> 8 ^ crc32c_table[(crc ^ bytes.data[i]) & 0xff];
	return ~crc;
}

#if defined(__x86_64__)
#define CRC32C_TARGET "sse4.2"
#define CRC32C_IS_SUPPORTED __builtin_cpu_supports("sse4.2")
#define CRC32C_OF_WORD __builtin_ia32_crc32di
#define CRC32C_OF_BYTE __builtin_ia32_crc32qi
#elif defined(__AARCH64EL__)
/* The instructions are optional before Armv8.1. The <arm_acle.h> of Clang 14 needs them for the whole file. */
#include <sys/auxv.h>
#define CRC32C_IS_SUPPORTED (getauxval(AT_HWCAP) & HWCAP_CRC32)
#if defined(__clang__)
#define CRC32C_TARGET "crc"
#define CRC32C_OF_WORD __builtin_arm_crc32cd
#define CRC32C_OF_BYTE __builtin_arm_crc32cb
#else
#include <arm_acle.h>
#define CRC32C_TARGET "+crc"
#define CRC32C_OF_WORD __crc32cd
#define CRC32C_OF_BYTE __crc32cb
#endif
#endif

#if defined(CRC32C_TARGET)
__attribute__((target(CRC32C_TARGET))) static uint32_t crc32c_by_instruction(uint32_t crc, struct bytes bytes)
{
	size_t at = 0;
	for (; at + 8 <= bytes.size; at += 8) {
		uint64_t word;
		memcpy(&word, bytes.data + at, 8);
		crc = (uint32_t)CRC32C_OF_WORD(crc, word);
	}
	for (; at < bytes.size; at++)
		crc = CRC32C_OF_BYTE(crc, bytes.data[at]);
	return crc;
}
#endif

uint32_t crc32c(uint32_t crc, struct bytes bytes)
{
#if defined(CRC32C_TARGET)
	if (CRC32C_IS_SUPPORTED)
		return ~crc32c_by_instruction(~crc, bytes);
#endif
	return crc32c_by_table(crc, bytes);
}

/* The product of two polynomials, modulo the checksum's own. */
static uint32_t crc32c_multiply(uint32_t left, uint32_t right)
{
	uint32_t product = 0;
	for (; left != 0; left <<= 1) {
		product ^= left >> 31 ? right : 0;
		right = right >> 1 ^ (right & 1 ? CRC32C_POLYNOMIAL : 0);
	}
	return product;
}

/* Each byte that follows multiplies the first checksum by x^8. */
uint32_t crc32c_join(uint32_t first, uint32_t second, uint64_t second_size)
{
	for (uint32_t power = UINT32_C(1) << (31 - 8); second_size != 0; second_size >>= 1) {
		first = second_size & 1 ? crc32c_multiply(first, power) : first;
		power = crc32c_multiply(power, power);
	}
	return first ^ second;
}
